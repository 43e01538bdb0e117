/// <reference lib="esnext.disposable" preserve="true" />
// Run commands and work with files in Omnia sandboxes. `npm run types` generates the .d.ts files from the comments.
import { isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";
import { callSeconds, retry, slackSeconds, untilReady, within } from "./attempts.js";
import { CodeContexts, runCode } from "./code.js";
import { SandboxError } from "./errors.js";
import * as files from "./files.js";
import { Front } from "./front.js";
import * as gateway from "./gateway.js";
import { checked, tolerated, warnOnce } from "./options.js";
import * as processes from "./process.js";
import { run } from "./run.js";
import * as transfer from "./transfer.js";
import { transportOf } from "./transport.js";

export * from "./errors.js";
export { Client } from "./client.js";
export { CodeContexts } from "./code.js";
export { CommandHandle, Pty } from "./process.js";

/** @typedef {import("./client.js").ClientOptions} ClientOptions */
/** @typedef {import("./code.js").CodeOptions} CodeOptions */
/** @typedef {import("./code.js").Execution} Execution */
/** @typedef {import("./code.js").Result} Result */
/** @typedef {import("./process.js").ProcessInfo} ProcessInfo */

const maxReadBytes = 256 << 20;
const connectOptions = "client sandbox namespace timeout instance port path transport";
const createOptions = "session mountRole mountId replacesSession delegation";
const runOptions = "cwd envs stdin timeout onStdout onStderr signal background";

/**
 * @typedef {object} ConnectOptions
 * @property {import("./client.js").Client} [client] The gateway and the credential. The default is the environment's.
 * @property {string} [sandbox] One of the runtime's sandboxes. The default is its only one.
 * @property {string} [namespace]
 * @property {number} [timeout] How many seconds to wait for the sandbox. The default is 180.
 * @property {string} [instance] Tells apart several sandboxes of one name in a session.
 * @property {string} [port] The name of the port of an image's own MCP server.
 * @property {string} [path] The path of that server.
 * @property {string} [transport] "sse" if that server uses the older transport.
 */

/**
 * @typedef {object} Settings
 * @property {Record<string, string>} [envs] Variables for all commands. They are fixed when the sandbox is created, as its metadata is.
 * @property {Record<string, string>} [metadata] What list finds the sandbox by.
 * @property {number} [keepFor] As the method of this name.
 * @property {number} [endAfter] As the method of this name.
 * @property {boolean} [suspendAtEnd] Suspends the sandbox where it would otherwise end.
 */

/** @typedef {ConnectOptions & {session?: string, mountRole?: string, mountId?: string, replacesSession?: string, delegation?: string} & Settings} CreateOptions */

/**
 * @typedef {object} SandboxInfo session, sandbox and instance are what connect takes.
 * @property {string} session
 * @property {string} sandbox
 * @property {string} instance
 * @property {string} claim
 * @property {"starting" | "running" | "suspended"} state
 * @property {Record<string, string>} metadata
 * @property {Date} createdAt
 * @property {Date} [keepUntil]
 * @property {Date} [endAt]
 */

/**
 * @typedef {object} Metrics CPU is in cores, and the rest in bytes. A figure is missing if the sandbox cannot tell it,
 *   or has no such limit.
 * @property {Date} time
 * @property {number} [cpuUsed] The average of the last few seconds.
 * @property {number} [cpuLimit]
 * @property {number} [memoryUsed] It does not include memoryCached.
 * @property {number} [memoryCached] The content of files.
 * @property {number} [memoryLimit]
 * @property {number} [diskUsed] The disk is the volume that holds the working folder.
 * @property {number} [diskLimit]
 */

/** @typedef {{name: string, type: "create" | "write" | "remove" | "rename" | "chmod"}} FileEvent */

/** @typedef {{stop: () => void, done: Promise<void>}} Watch done is rejected if the watch ends for another reason than stop. */

/**
 * @typedef {object} RunOptions
 * @property {string} [cwd]
 * @property {Record<string, string>} [envs]
 * @property {string} [stdin]
 * @property {number} [timeout] After how many seconds the command is killed. 0 means never. The default is the class's.
 * @property {(text: string) => unknown} [onStdout]
 * @property {(text: string) => unknown} [onStderr]
 * @property {AbortSignal} [signal] Cancels the call, which kills the command.
 */

/**
 * @typedef {Omit<RunOptions, "stdin"> & {background: true, stdin?: string | boolean}} BackgroundOptions
 * There is no timeout by default, and stdin: true keeps the input open for sendStdin.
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
  #front;

  /** @private @param {Front} front @param {string} session @param {string} mcpUrl */
  constructor(front, session, mcpUrl) {
    this.#front = front;
    /** @readonly */
    this.session = session;
    /** The URL for a framework's own MCP client. @readonly */
    this.mcpUrl = mcpUrl;
    /** @readonly */
    this.commands = new Commands(front.url, this.#front);
    /** @readonly */
    this.files = new Files(front.url, this.#front);
    /** @readonly */
    this.pty = new processes.Pty(this.#front);
    /** @readonly @type {import("./code.js").CodeContexts} */
    this.codeContexts = new CodeContexts(this.#front);
  }

  /**
   * Gets the session's sandbox, or a new one, and waits until it is ready. The default session is a random one.
   * @param {string} runtime @param {CreateOptions} [options]
   */
  static async create(runtime, options = {}) {
    const { envs, metadata, keepFor, endAfter, suspendAtEnd } = tolerated(
      "Sandbox.create", options, `${connectOptions} ${createOptions} envs metadata keepFor endAfter suspendAtEnd`,
    );
    const session = options.session ?? randomUUID();
    const front = frontOf(runtime, session, options);
    const mount = {
      "Omnia-Mount-Role": options.mountRole, "Omnia-Mount-Id": options.mountId,
      "Omnia-Replaces-Session": options.replacesSession, "X-Omnia-Delegation": options.delegation,
    };
    try {
      if ([envs, metadata, keepFor, endAfter, suspendAtEnd].some((setting) => setting !== undefined)) {
        const body = { settings: { variables: envs, metadata, suspendAtEnd }, keepForSeconds: keepFor, endAfterSeconds: endAfter };
        const headers = gateway.withoutEmpty(mount);
        await untilReady((signal) => front.api("acquire", body, { headers, signal }), options.timeout ?? 180);
      } else {
        await acquire(front.transport, front.url, mount, options.timeout);
      }
    } catch (error) {
      // Nobody else knows a random session, so nobody else could release it.
      if (session !== options.session) await gateway.release(front).catch(() => {});
      throw error;
    }
    return new Sandbox(front, session, front.url);
  }

  /**
   * Gets the session's sandbox, and throws Ended if it has none.
   * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
   */
  static async connect(runtime, session, options = {}) {
    const front = frontOf(runtime, session, tolerated("Sandbox.connect", options, connectOptions));
    await acquire(front.transport, gateway.mustExist(front.url), {}, options.timeout);
    return new Sandbox(front, session, gateway.mustExist(front.url));
  }

  /**
   * Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count as use.
   * @param {string} runtime
   * @param {{client?: import("./client.js").Client, namespace?: string, metadata?: Record<string, string>,
   *   state?: SandboxInfo["state"]}} [options]
   * @returns {Promise<SandboxInfo[]>}
   */
  static async list(runtime, options = {}) {
    const { client, namespace, metadata, state } = checked(options, "client namespace metadata state");
    const front = frontOf(runtime, "any", { client, namespace });
    const query = { metadata, states: state && [state[0].toUpperCase() + state.slice(1)], continue: undefined };
    const found = [];
    do {
      const page = await retry(() => front.api("search", query));
      found.push(...(page.items ?? []).map(infoOf));
      query.continue = page.continue;
    } while (query.continue);
    return found;
  }

  /** Describes the sandbox. It does not count as use. */
  async getInfo() {
    return infoOf(await retry(() => this.#front.api("info", {})));
  }

  /**
   * Returns the current use of CPU, memory and disk. It does not count as use, and resumes no sandbox.
   * @returns {Promise<Metrics>}
   */
  async metrics() {
    const sample = await retry(() => this.#front.api("metrics", {}));
    return { ...sample, time: new Date(sample.time) };
  }

  /**
   * Returns a link that opens a port of the sandbox in a browser, for expiresIn seconds: by default an hour, and at most a day.
   * @param {number} port @param {{expiresIn?: number}} [options]
   * @returns {Promise<string>}
   */
  async getUrl(port, options = {}) {
    const { expiresIn } = checked(options, "expiresIn");
    return (await retry(() => this.#front.api("link", { port, expirationSeconds: expiresIn }))).url;
  }

  /** Keeps the sandbox from being idle for this long, for example while a background process runs. @param {number} seconds */
  async keepFor(seconds) {
    await retry(() => this.#front.api("lifetime", { keepForSeconds: seconds }));
  }

  /** Ends the sandbox after this long, even if it is in use. A later call replaces the time. @param {number} seconds */
  async endAfter(seconds) {
    await retry(() => this.#front.api("lifetime", { endAfterSeconds: seconds }));
  }

  /** Ends the sandbox's processes and keeps the files of its workspace. The next command or file call resumes it. */
  async suspend() {
    await retry(() => this.#front.api("suspend", {}));
    this.#front.forgetToken();
  }

  /** Runs Python code, once. Its variables stay for later code. @param {string} code @param {CodeOptions} [options] */
  runCode(code, options = {}) {
    return runCode(this.#front, code, options);
  }

  /** Returns the headers that an MCP client must send to mcpUrl. They hold the current token, which expires. */
  mcpHeaders() {
    return this.#front.transport.settings.authHeaders();
  }

  /**
   * Calls any tool, once. It throws Interrupted after timeout seconds, by default a little over an hour.
   * @param {string} tool @param {Record<string, unknown>} [args] @param {{signal?: AbortSignal, timeout?: number}} [options]
   */
  async call(tool, args = {}, options = {}) {
    const { signal, timeout = callSeconds } = tolerated("sandbox.call", options, "signal timeout");
    return within(timeout, (signal) => gateway.call(this.#front, tool, args, { signal }), signal);
  }

  /**
   * Returns the sandbox's most recent loss of processes or files, if it had one.
   * @returns {Promise<Disruption | undefined>}
   */
  async lastDisruption() {
    const { transport, url } = this.#front;
    const listed = await retry(() => within(slackSeconds, (signal) => {
      return gateway.request(transport, gateway.mustExist(url), "tools/list", {}, { signal });
    }));
    const last = listed._meta?.["sandbox.omnia/disruption"];
    return last && { reason: last.reason, message: last.message, kept: last.kept ?? [], at: new Date(last.at) };
  }

  /**
   * Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it ends for good.
   * @param {{now?: boolean}} [options]
   */
  async kill(options = {}) {
    const { now } = tolerated("sandbox.kill", options, "now");
    await retry(() => (now ? this.#front.api("end", {}) : gateway.release(this.#front)));
    this.#front.forgetToken();
  }

  [Symbol.asyncDispose]() {
    return this.kill();
  }
}

/** The commands of a sandbox. */
export class Commands {
  /** @type {Front} */
  #front;

  /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
  constructor(url, front = new Front(url)) {
    this.#front = front;
  }

  /** Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the sandbox still has. @param {number} pid */
  connect(pid) {
    return retry(() => processes.connect(this.#front, pid));
  }

  /** Returns the background processes that run. */
  list() {
    return retry(() => processes.list(this.#front));
  }

  /** Kills a background process with its descendants, and returns false if all have ended. @param {number} pid */
  kill(pid) {
    return new processes.CommandHandle(this.#front, pid).kill();
  }

  /**
   * Starts a command in the background, once.
   * @overload
   * @param {string | readonly string[]} cmd @param {BackgroundOptions} options @returns {Promise<processes.CommandHandle>}
   */
  /**
   * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor the timeout throws an error.
   * @overload
   * @param {string | readonly string[]} cmd @param {RunOptions & {background?: false}} [options] @returns {Promise<CommandResult>}
   */
  /**
   * @param {string | readonly string[]} cmd @param {BackgroundOptions | RunOptions & {background?: false}} [options]
   * @returns {Promise<CommandResult | processes.CommandHandle>}
   */
  async run(cmd, options = {}) {
    const given = tolerated("commands.run", options, runOptions);
    const { background, stdin, cwd, envs, timeout, onStdout, onStderr, signal } = given;
    const rest = { cwd, envs, timeout, onStdout, onStderr, signal };
    if (background) return processes.run(this.#front, cmd, { ...rest, stdin });
    if (stdin === true) throw new TypeError("stdin: true needs background: true: otherwise give the input as a string");
    return run(this.#front, cmd, { ...rest, stdin: stdin || undefined });
  }
}

/**
 * @typedef {object} ReadLimits
 * @property {number} [maxBytes] The size of the largest file that is read. The default is 256 MiB.
 * @property {number} [timeout] After how many seconds the read fails. The default is 600.
 */

/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
  /** @type {Front} */
  #front;

  /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
  constructor(url, front = new Front(url)) {
    this.#front = front;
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
  /**
   * Yields the pieces of a file, without a timeout.
   * @overload
   * @param {string} path @param {{format: "stream", maxBytes?: number}} options @returns {Promise<AsyncIterable<Uint8Array>>}
   */
  /**
   * @param {string} path @param {{format?: "text" | "bytes" | "stream"} & ReadLimits} [options]
   * @returns {Promise<string | Uint8Array | AsyncIterable<Uint8Array>>}
   */
  async read(path, options = {}) {
    const given = tolerated("files.read", options, "format maxBytes timeout");
    const { format = "text", maxBytes = maxReadBytes, timeout } = given;
    if (format === "stream") return transfer.read(this.#front, path, maxBytes);
    if (format !== "text" && format !== "bytes") warnOnce(`files.read: format is "${format}": give "text", "bytes" or "stream"`);
    const data = await files.read(this.#front, path, maxBytes, timeout);
    if (format === "bytes") return data;
    if (!isUtf8(data)) throw new SandboxError(`${path} is not UTF-8 text: read it with { format: "bytes" }`, "NotText");
    return data.toString();
  }

  /**
   * Replaces a file by text, bytes or a stream, and makes missing folders. A write that breaks off leaves the old file.
   * @param {string} path @param {string | Uint8Array | AsyncIterable<Uint8Array | string>} data
   */
  async write(path, data) {
    if (typeof data === "object" && Symbol.asyncIterator in data) return transfer.write(this.#front, { path }, data);
    await files.write(this.#front, path, Buffer.from(data));
  }

  /**
   * Copies a local file to a path, or what is in a local folder into a folder.
   * Modes, modification times and symbolic links are kept.
   * @param {string} local @param {string} path @param {{signal?: AbortSignal}} [options]
   */
  async upload(local, path, options = {}) {
    await transfer.upload(this.#front, local, path, checked(options, "signal").signal);
  }

  /**
   * Copies a file to a local path, or what is in a folder into a local folder: by default at most 4 GiB and 200,000 entries.
   * @param {string} path @param {string} local @param {{maxBytes?: number, maxEntries?: number, signal?: AbortSignal}} [options]
   * @returns {Promise<string[]>} What it left out: links that lead outside, and entries that this system cannot create.
   */
  async download(path, local, options = {}) {
    const { maxBytes = 4 * 2 ** 30, maxEntries = 200_000, signal } = checked(options, "maxBytes maxEntries signal");
    return transfer.download(this.#front, path, local, { maxBytes, maxEntries, signal });
  }

  /** Describes a file, a folder or a link, with its absolute path. @param {string} path */
  getInfo(path) {
    return retry(() => transfer.describe(this.#front, "Stat", { path }));
  }

  /** Makes a folder with its missing parents, and returns false if it exists. @param {string} path */
  makeDir(path) {
    return transfer.makeDir(this.#front, path);
  }

  /** Moves a file or a folder, also to another volume. @param {string} oldPath @param {string} newPath */
  rename(oldPath, newPath) {
    return transfer.describe(this.#front, "Move", { source: oldPath, destination: newPath });
  }

  /**
   * Watches a folder from now on. An event's name is relative to it.
   * @param {string} path @param {(event: FileEvent) => unknown} onEvent @param {{recursive?: boolean}} [options]
   */
  async watchDir(path, onEvent, options = {}) {
    return transfer.watch(this.#front, path, checked(options, "recursive").recursive, onEvent);
  }

  /**
   * Lists a folder, up to 8 levels deep.
   * @param {string} [path] @param {{depth?: number}} [options]
   * @returns {Promise<Entry[]>}
   */
  async list(path = ".", options = {}) {
    const { depth } = tolerated("files.list", options, "depth");
    return files.list(this.#front, { path, depth });
  }

  /** Says whether a file or folder exists. It follows symbolic links. @param {string} path */
  async exists(path) {
    return files.exists(this.#front, path);
  }

  /**
   * Removes a file or an empty folder. With recursive, it removes a folder and its content.
   * @param {string} path @param {{recursive?: boolean}} [options]
   */
  async remove(path, options = {}) {
    const { recursive } = tolerated("files.remove", options, "recursive");
    await files.remove(this.#front, { path, recursive });
  }
}

/** @param {any} item @returns {SandboxInfo} */
function infoOf(item) {
  const [sandbox, instance] = item.handle.split("/");
  return {
    session: item.sessionID, sandbox, instance, claim: item.claimName, state: item.state.toLowerCase(), metadata: item.metadata ?? {},
    createdAt: new Date(item.createdAt), ...(item.keepUntil && { keepUntil: new Date(item.keepUntil) }), ...(item.endAt && { endAt: new Date(item.endAt) }),
  };
}

/** @param {string} runtime @param {string} session @param {ConnectOptions} options */
function frontOf(runtime, session, options) {
  const transport = transportOf(options.client);
  return new Front(transport.settings.sandboxUrl(runtime, session, options), transport);
}

/**
 * @param {gateway.Transport} transport @param {string} url @param {Record<string, string | undefined>} headers
 * @param {number} [timeout]
 */
function acquire(transport, url, headers, timeout) {
  return untilReady((signal, report) => {
    const onProgress = (/** @type {unknown} */ _, /** @type {string} */ text) => report(text);
    return gateway.request(transport, url, "tools/list", {}, { headers, signal, onProgress });
  }, timeout);
}
