// Processes that outlive a call, and terminals.
import { randomUUID } from "node:crypto";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Interrupted, NotReady, ToolError } from "./errors.js";
import { errorFor, interrupted } from "./gateway.js";
import { checked, milliseconds, processConfig } from "./options.js";
import { Output } from "./output.js";

const service = "/process.Process/";
const ptyOptions = "cmd rows cols cwd envs timeout user onStdout onStderr onData";
const inputPieceBytes = 1 << 20;
// The pauses in seconds before each new attempt to attach. They outlast the restart of a gateway.
const reattachDelays = [0, 0.2, 0.5, 1, 2, 4, 8];

/**
 * @typedef {object} OutputCallbacks
 * @property {(text: string) => unknown} [onStdout] A terminal writes to stdout.
 * @property {(text: string) => unknown} [onStderr]
 * @property {(data: Uint8Array) => unknown} [onData] Gets the bytes of all streams.
 */
/** @typedef {{pid: number, cmd: string, args: string[], cwd?: string}} ProcessInfo */
/** @typedef {OutputCallbacks & {cmd?: string | readonly string[], rows?: number, cols?: number, cwd?: string, envs?: Record<string, string>, timeout?: number, user?: string}} PtyOptions */

/** A process in a sandbox. It runs whether or not anybody waits for it, and keeps its sandbox in use only while somebody follows its output. */
export class CommandHandle {
  #front;
  #selector;
  #notice;
  #output;
  /** @type {OutputCallbacks} */
  #callbacks = {};
  /** @type {import("./output.js").End | undefined} */
  #end;
  /** @type {{done: Promise<void>, abort: AbortController} | undefined} */
  #following;
  /** @type {{stream: AsyncGenerator<any, void>, abort?: AbortController} | undefined} */
  #unread;
  /** Resolves when the last call of inOrder has ended. @type {Promise<unknown>} */
  #lastCall = Promise.resolve();

  /**
   * @param {any} front @param {number} pid
   * @param {{tag?: string, notice?: string, callbacks?: OutputCallbacks, stream?: AsyncGenerator<any, void>, abort?: AbortController,
   *   maxOutputBytes?: number}} [options]
   */
  constructor(front, pid, { tag, notice, callbacks = {}, stream, abort, maxOutputBytes } = {}) {
    this.#front = front;
    this.#output = new Output(maxOutputBytes);
    this.#notice = notice;
    // Another process may get the pid after a restart of the sandbox, but not the tag.
    this.#selector = tag ? { tag } : { pid };
    this.#callbacks = callbacks;
    /** @readonly */
    this.pid = pid;
    /** How much output the sandbox had already dropped when this handle asked for it. It keeps the last 512 KiB. */
    this.missedBytes = 0;
    if (!stream) return;
    this.#unread = { stream, abort };
    if (Object.values(callbacks).some(Boolean)) this.#follow().catch(() => {}); // wait reports it
    else this.#closeUnread().catch(() => {});
  }

  /**
   * Passes output to the callbacks until the process ends, and attaches again if its connection breaks. The signal ends only the wait.
   * @param {OutputCallbacks & {signal?: AbortSignal}} [options]
   * @returns {Promise<import("./index.js").CommandResult>}
   */
  async wait(options = {}) {
    const { signal, ...callbacks } = checked(options, "onStdout onStderr onData signal");
    signal?.throwIfAborted();
    this.#callbacks = { ...this.#callbacks, ...callbacks };
    const done = this.#following?.done ?? this.#follow();
    const onAbort = () => this.#following?.abort.abort(signal?.reason);
    signal?.addEventListener("abort", onAbort);
    try {
      await done;
    } finally {
      signal?.removeEventListener("abort", onAbort);
      if (this.#following?.done === done) this.#following = undefined;
    }
    const end = /** @type {import("./output.js").End} */ (this.#end);
    return this.#output.result({ ...end, truncated: this.missedBytes > 0 }, this.#notice);
  }

  /** Stops following the output. The process goes on, and a later wait continues where this one stopped. */
  async disconnect() {
    const following = this.#following;
    this.#following = undefined;
    following?.abort.abort();
    following?.done.catch(() => {}); // It is not awaited, because a callback may be the caller.
  }

  /** Writes to the process's input or terminal. Ctrl-C is "\x03". @param {string | Uint8Array} data */
  async sendStdin(data) {
    const bytes = Buffer.from(data);
    await this.#inOrder(async () => {
      for (let offset = 0; offset < bytes.length; offset += inputPieceBytes) {
        await this.#call("SendInput", { input: { stdin: bytes.toString("base64", offset, offset + inputPieceBytes) } });
      }
    });
  }

  /** Makes the process read the end of its input. */
  async closeStdin() {
    await this.#inOrder(() => this.#call("CloseStdin", {}));
  }

  /** Changes the size of the process's terminal. @param {{rows: number, cols: number}} size */
  async resize(size) {
    const pty = { size: { ...checked(size, "rows cols") } };
    await this.#inOrder(() => this.#call("Update", { pty }));
  }

  /**
   * Sends a signal, and returns false if the process and its descendants have ended. SIGKILL reaches all its
   * descendants, and the call returns when they have ended. Any other signal reaches its process group, or after its
   * end all that it has left running. The default is SIGKILL.
   */
  async kill(signal = "SIGKILL") {
    try {
      await this.#call("SendSignal", { signal, descendants: true });
      return true;
    } catch (error) {
      if (error instanceof ToolError && error.reason === "NotFound") return false;
      throw error;
    }
  }

  /**
   * Runs an action after the earlier ones have ended or failed. Concurrent requests would overtake each other.
   * @param {() => Promise<unknown>} action
   */
  #inOrder(action) {
    const result = this.#lastCall.then(action);
    this.#lastCall = result.catch(() => {});
    return result;
  }

  /** @param {string} method @param {object} fields */
  #call(method, fields) {
    return this.#front.call(service + method, { process: this.#selector, ...fields });
  }

  /** Closes the stream that has started the process, unless a wait follows at once. Nobody else would read it. */
  async #closeUnread() {
    await nextTurn();
    const stream = this.#unread?.stream;
    this.#unread = undefined;
    await stream?.return();
  }

  #follow() {
    const { stream, abort = new AbortController() } = this.#unread ?? {};
    this.#unread = undefined;
    this.#following = { abort, done: this.#read(stream, abort.signal) };
    return this.#following.done;
  }

  /** @param {AsyncGenerator<any, void> | undefined} stream @param {AbortSignal} signal */
  async #read(stream, signal) {
    for (let failures = 0, broke = false; !this.#end; stream = undefined, broke = true) {
      let inCallback = false;
      try {
        if (broke && (await this.#front.api("info", {}, { signal })).state === "Suspended") { // Attaching would resume it.
          throw errorFor("Suspended", "the sandbox was suspended, which has ended its processes");
        }
        const request = { process: this.#selector, offset: this.#output.offset };
        for await (const { event, notice } of stream ?? this.#front.stream(`${service}Connect`, request, { signal })) {
          signal.throwIfAborted();
          this.#notice = notice ?? this.#notice;
          if (!event.start) failures = 0;
          inCallback = true;
          await this.#take(event);
          inCallback = false;
        }
        if (!this.#end) throw interrupted("the stream ended early");
      } catch (error) {
        if (inCallback || !(error instanceof Interrupted || error instanceof NotReady) || failures === reattachDelays.length) throw error;
        await sleep(reattachDelays[failures++] * 1000, undefined, { signal });
      }
    }
  }

  /** @param {any} event */
  async #take({ start, data, end }) {
    if (start) {
      this.#output.offset = start.offset ?? 0;
      this.missedBytes += start.missed ?? 0;
    }
    this.#end ??= end;
    if (data) await this.#output.take(data, this.#callbacks);
  }
}

/**
 * Starts a process. Its output is followed from the start if there is a callback, or if a wait follows at once.
 * @param {any} front @param {string | readonly string[]} cmd
 * @param {{cwd?: string, envs?: Record<string, string>, timeout?: number, stdin?: boolean, pty?: object,
 *   user?: string, maxOutputBytes?: number, signal?: AbortSignal}} options
 * @param {OutputCallbacks} callbacks
 */
export async function start(front, cmd, { cwd, envs, timeout, stdin, pty, user, maxOutputBytes, signal }, callbacks) {
  if (!cmd.length) throw new TypeError("cmd is empty: give a command line, or a program and its arguments");
  signal?.throwIfAborted();
  const tag = randomUUID();
  const abort = new AbortController();
  const process = processConfig(cmd, { cwd, envs });
  const request = { process, tag, stdin: stdin ?? false, pty, timeoutMs: milliseconds(timeout) };
  const stream = front.asUser(user).stream(`${service}Start`, request, { signal: abort.signal });
  const { value } = await stream.next();
  if (!value) throw interrupted("the stream ended early");
  const { event, notice } = value;
  return new CommandHandle(front, event.start.pid, { tag, notice, callbacks, stream, abort, maxOutputBytes });
}

/**
 * Starts a command in the background, and sends it its input. It kills the command if that fails.
 * @param {any} front @param {string | readonly string[]} cmd
 * @param {Omit<import("./index.js").RunOptions, "stdin"> & {stdin?: string | Uint8Array | boolean}} options
 */
export async function run(front, cmd, { stdin, onStdout, onStderr, ...options }) {
  const handle = await start(front, cmd, { ...options, stdin: Boolean(stdin) }, { onStdout, onStderr });
  try {
    if (stdin instanceof Uint8Array || (stdin && typeof stdin === "string")) {
      await handle.sendStdin(stdin).then(() => handle.closeStdin()).catch((error) => {
        if (!(error instanceof ToolError)) throw error; // The process need not read all of it.
      });
    }
    return handle;
  } catch (error) {
    await Promise.allSettled([handle.disconnect(), handle.kill()]);
    throw error;
  }
}

/** Fails at once if the sandbox does not know the process. @param {any} sandbox @param {number} pid */
export async function connect(sandbox, pid) {
  const front = await sandbox.untilRestart(); // After a restart, the pid is another's.
  const stream = front.stream(`${service}Connect`, { process: { pid }, offset: 0 });
  const { value } = await stream.next();
  await stream.return();
  return new CommandHandle(front, pid, { notice: value?.notice });
}

/** @param {any} front @returns {Promise<ProcessInfo[]>} */
export async function list(front) {
  const { processes = [] } = await front.call(`${service}List`, {});
  return processes.map((/** @type {any} */ { pid, config }) => ({ pid, cmd: config.cmd, args: config.args ?? [], ...(config.cwd && { cwd: config.cwd }) }));
}

/** The terminals of a sandbox. */
export class Pty {
  #front;

  /** @param {any} front */
  constructor(front) {
    this.#front = front;
  }

  /**
   * Starts a command in a new terminal, by default the class's shell. It is killed after timeout seconds, by default never.
   * @param {PtyOptions} [options]
   */
  async create(options = {}) {
    const { cmd = ["", "-i"], rows, cols, cwd, envs, timeout, user, ...callbacks } = checked(options, ptyOptions);
    const pty = { size: { rows, cols } };
    return start(this.#front, cmd, { cwd, envs: { TERM: "xterm-256color", ...envs }, timeout, user, pty }, callbacks);
  }
}
