/// <reference lib="esnext.disposable" preserve="true" />
// Run commands and work with files in Omnia sandboxes. `npm run types` generates the .d.ts files from the comments.
import { isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Interrupted, NotReady, SandboxError, ToolError } from "./errors.js";
import * as gateway from "./gateway.js";

export * from "./errors.js";

const pieceBytes = 1 << 20;
const retryDelays = [0.2, 1];
const maxTimerMs = 2 ** 31 - 1;
const maxReadBytes = 256 << 20;
// A call gets this long beyond its own work, for example to wake its sandbox.
const slackSeconds = 120;
const maxCommandSeconds = 3600;
const fileSeconds = 600;

/**
 * @typedef {object} ConnectOptions
 * @property {string} [sandbox] One of the runtime's sandboxes. The default is its only one.
 * @property {string} [namespace]
 * @property {number} [timeout] How many seconds to wait for the sandbox. The default is 180.
 * @property {string} [instance] Tells apart several sandboxes of one name in a session.
 * @property {string} [port] The name of the port of an image's own MCP server.
 * @property {string} [path] The path of that server.
 * @property {string} [transport] "sse" if that server uses the older transport.
 */

/** @typedef {ConnectOptions & {session?: string, mountRole?: string, mountId?: string, replacesSession?: string, delegation?: string}} CreateOptions */

/**
 * @typedef {object} RunOptions
 * @property {string} [cwd]
 * @property {Record<string, string>} [envs]
 * @property {string} [stdin]
 * @property {number} [timeout] After how many seconds the command is killed. The default is the class's, the maximum 3600.
 * @property {(text: string) => unknown} [onStdout]
 * @property {(text: string) => unknown} [onStderr]
 * @property {AbortSignal} [signal] Cancels the call, which kills the command.
 */

/**
 * @typedef {object} CommandResult
 * @property {string} stdout
 * @property {string} stderr
 * @property {number} exitCode
 * @property {boolean} timedOut
 * @property {boolean} truncated The beginning of stdout or stderr is missing: each holds at most the last MiB.
 * @property {boolean} [outOfMemory] A process was killed at the sandbox's memory limit while the command ran.
 * @property {string} [notice] Which files or processes the sandbox has lost since the last call, and why.
 */

/**
 * @typedef {object} Disruption An event that ended all processes of a sandbox, and removed its files except for those in `kept`.
 * @property {string} reason
 * @property {string} message
 * @property {string[]} kept
 * @property {Date} at
 */

/** @typedef {{path: string, type: "file" | "directory" | "symlink" | "other", size: number, mode: string, modified: Date, note?: string}} Entry */

/** @typedef {{content: {type: string, text?: string, [field: string]: unknown}[], structuredContent?: any, _meta?: Record<string, any>}} ToolResult */

/** One sandbox, from create or connect. `await using` releases it. */
export class Sandbox {
  #url;

  /** @private @param {string} url @param {string} session @param {string} mcpUrl */
  constructor(url, session, mcpUrl) {
    this.#url = url;
    /** @readonly */
    this.session = session;
    /** The URL for a framework's own MCP client. @readonly */
    this.mcpUrl = mcpUrl;
    /** @readonly */
    this.commands = new Commands(url);
    /** @readonly */
    this.files = new Files(url);
  }

  /**
   * Gets the session's sandbox, or a new one, and waits until it is ready. The default session is a random one.
   * @param {string} runtime @param {CreateOptions} [options]
   */
  static async create(runtime, options = {}) {
    const session = options.session ?? randomUUID();
    const url = gateway.sandboxUrl(runtime, session, options);
    const mount = {
      "Omnia-Mount-Role": options.mountRole, "Omnia-Mount-Id": options.mountId,
      "Omnia-Replaces-Session": options.replacesSession, "X-Omnia-Delegation": options.delegation,
    };
    try {
      await acquire(url, mount, options.timeout);
    } catch (error) {
      // Nobody else knows a random session, so nobody else could release it.
      if (session !== options.session) await gateway.release(url).catch(() => {});
      throw error;
    }
    return new Sandbox(url, session, url);
  }

  /**
   * Gets the session's sandbox, and throws Ended if it has none.
   * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
   */
  static async connect(runtime, session, options = {}) {
    const url = gateway.sandboxUrl(runtime, session, options);
    await acquire(gateway.mustExist(url), {}, options.timeout);
    return new Sandbox(url, session, gateway.mustExist(url));
  }

  /** Returns the headers that an MCP client must send to mcpUrl. They hold the current token, which expires. */
  mcpHeaders() {
    return gateway.authHeaders();
  }

  /**
   * Calls any tool, once. It throws Interrupted after timeout seconds, by default a little over an hour.
   * @param {string} tool @param {Record<string, unknown>} [args] @param {{signal?: AbortSignal, timeout?: number}} [options]
   */
  call(tool, args = {}, { signal, timeout = maxCommandSeconds + slackSeconds } = {}) {
    return call(this.#url, tool, args, { signal, deadline: after(timeout) });
  }

  /**
   * Returns the sandbox's most recent loss of processes or files, if it had one.
   * @returns {Promise<Disruption | undefined>}
   */
  async lastDisruption() {
    const listed = await retry(() => gateway.request(gateway.mustExist(this.#url), "tools/list", {}, { deadline: after(slackSeconds) }));
    const last = listed._meta?.["sandbox.omnia/disruption"];
    return last && { reason: last.reason, message: last.message, kept: last.kept ?? [], at: new Date(last.at) };
  }

  /** Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. */
  kill() {
    return retry(() => gateway.release(this.#url));
  }

  [Symbol.asyncDispose]() {
    return this.kill();
  }
}

/** The commands of a sandbox. */
export class Commands {
  #url;

  /** @param {string} url */
  constructor(url) {
    this.#url = url;
  }

  /**
   * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor the timeout throws an error.
   * @param {string | readonly string[]} cmd @param {RunOptions} [options]
   * @returns {Promise<CommandResult>}
   */
  async run(cmd, { cwd, envs, stdin, timeout, onStdout, onStderr, signal } = {}) {
    const args = { [typeof cmd === "string" ? "command" : "args"]: cmd, cwd, env: envs, stdin, timeout_seconds: timeout };
    const callbacks = new Map([["stdout", onStdout], ["stderr", onStderr]]);
    /** @type {gateway.RequestOptions["onProgress"]} */
    const onProgress = onStdout || onStderr ? (stream, text) => callbacks.get(stream ?? "")?.(text) : undefined;
    const deadline = after((timeout || maxCommandSeconds) + slackSeconds);
    const { structuredContent: result, _meta } = await call(this.#url, "run_command", args, { onProgress, signal, deadline });
    const notice = result.sandbox_notice ?? _meta?.["sandbox.omnia/notice"];
    return {
      stdout: result.stdout, stderr: result.stderr, exitCode: result.exit_code, timedOut: result.timed_out, truncated: result.truncated,
      ...(result.out_of_memory && { outOfMemory: true }), ...(notice && { notice }),
    };
  }
}

/**
 * @typedef {object} ReadLimits
 * @property {number} [maxBytes] The size of the largest file that is read. The default is 256 MiB.
 * @property {number} [timeout] After how many seconds the read fails. The default is 600.
 */

/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
  #url;

  /** @param {string} url */
  constructor(url) {
    this.#url = url;
  }

  /**
   * Reads a whole file as UTF-8 text.
   * @overload
   * @param {string} path @param {{format?: "text"} & ReadLimits} [options] @returns {Promise<string>}
   */
  /**
   * Reads a whole file as bytes.
   * @overload
   * @param {string} path @param {{format: "bytes"} & ReadLimits} options @returns {Promise<Uint8Array>}
   */
  /** @param {string} path @param {{format?: "text" | "bytes"} & ReadLimits} [options] @returns {Promise<string | Uint8Array>} */
  async read(path, { format, maxBytes = maxReadBytes, timeout = fileSeconds } = {}) {
    const pieces = [];
    const deadline = after(timeout);
    for (let offset = 0; ; ) {
      const { content, encoding, eof, size } = await this.#query("read_file", { path, offset, length: pieceBytes }, deadline);
      const piece = Buffer.from(content, encoding);
      pieces.push(piece);
      offset += piece.length;
      if (offset > maxBytes || size > maxBytes) {
        throw new SandboxError(`${path} has more than ${maxBytes} bytes: give a larger maxBytes, or read a part with a command`, "TooLarge");
      }
      if (eof || !piece.length) break;
    }
    const data = Buffer.concat(pieces);
    if (format === "bytes") return data;
    if (!isUtf8(data)) throw new SandboxError(`${path} is not UTF-8 text: read it with { format: "bytes" }`, "NotText");
    return data.toString();
  }

  /**
   * Replaces a file, and makes missing folders. After an error, a file of more than 1 MiB may be incomplete.
   * @param {string} path @param {string | Uint8Array} data
   */
  async write(path, data) {
    const bytes = Buffer.from(data);
    for (let offset = 0; offset < Math.max(bytes.length, 1); offset += pieceBytes) {
      const content = bytes.toString("base64", offset, offset + pieceBytes);
      await call(this.#url, "write_file", { path, content, encoding: "base64", append: offset > 0 });
    }
  }

  /**
   * Lists a folder, up to 8 levels deep.
   * @param {string} [path] @param {{depth?: number}} [options]
   * @returns {Promise<Entry[]>}
   */
  async list(path = ".", { depth } = {}) {
    const { entries, truncated } = await this.#query("list_files", { path, depth });
    if (truncated) throw new SandboxError(`${path} has too many entries for one list: give a smaller depth, or run find`, "TooManyEntries");
    return entries.map((/** @type {{modified: string}} */ entry) => ({ ...entry, modified: new Date(entry.modified) }));
  }

  /** Says whether a file or folder exists. It follows symbolic links. @param {string} path */
  async exists(path) {
    try {
      await this.#query("list_files", { path });
      return true;
    } catch (error) {
      // The tool server's errors have no codes.
      if (error instanceof ToolError && error.message.endsWith("list_files shows what exists")) return false;
      throw error;
    }
  }

  /**
   * Removes a file or an empty folder. With recursive, it removes a folder and its content.
   * @param {string} path @param {{recursive?: boolean}} [options]
   */
  async remove(path, { recursive } = {}) {
    await call(this.#url, "remove_file", { path, recursive });
  }

  /** @param {string} tool @param {object} args */
  async #query(tool, args, deadline = after(fileSeconds)) {
    return (await retry(() => call(this.#url, tool, args, { deadline }), deadline)).structuredContent;
  }
}

/** @param {number} seconds */
const after = (seconds) => performance.now() + seconds * 1000;

/** @param {string} url @param {Record<string, string | undefined>} headers */
async function acquire(url, headers, timeout = 180) {
  const signal = AbortSignal.timeout(Math.min(Math.ceil(timeout * 1000), maxTimerMs));
  let status = "the gateway has not answered";
  for (let delay = 0.2; !signal.aborted; delay = Math.min(delay * 2, 2)) {
    try {
      await gateway.request(url, "tools/list", {}, { headers, signal, onProgress: (_, text) => (status = text) });
      return;
    } catch (error) {
      if (signal.aborted) break;
      if (!(error instanceof NotReady || error instanceof Interrupted)) throw error;
      status = error.message;
      await sleep((error.retryAfter ?? delay) * 1000, undefined, { signal }).catch(() => {});
    }
  }
  throw new NotReady(`the sandbox is not ready after ${timeout} seconds: ${status}`, "NotReady");
}

/**
 * Calls a tool with mustExist, so that a program never continues in a new, empty sandbox.
 * @param {string} url @param {string} name @param {object} args @param {gateway.RequestOptions} [options]
 * @returns {Promise<ToolResult>}
 */
async function call(url, name, args, options = { deadline: after(fileSeconds) }) {
  /** @type {ToolResult & {isError?: boolean}} */
  const result = await gateway.request(gateway.mustExist(url), "tools/call", { name, arguments: args }, { ...options, headers: { "Mcp-Name": name } });
  if (!result.isError) return result;
  throw gateway.errorFor(result._meta?.["sandbox.omnia/reason"] ?? "ToolError", result.content?.flatMap((part) => part.text ?? []).join("\n"));
}

/**
 * Repeats an action after a temporary error, until the deadline. The action must be safe to run twice.
 * @template T
 * @param {() => Promise<T>} action
 */
async function retry(action, deadline = Infinity) {
  for (const delay of retryDelays) {
    try {
      return await action();
    } catch (error) {
      if (!(error instanceof SandboxError && ["NotReady", "Unreachable", "Interrupted", "TooManyRequests"].includes(error.reason))) throw error;
      if (performance.now() >= deadline) throw error;
      await sleep(Math.min(error.retryAfter ?? delay, 10) * 1000);
    }
  }
  return action();
}
