import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Interrupted, NotReady, ToolError } from "./errors.js";
import { errorFor, interrupted } from "./gateway.js";
import { checked } from "./options.js";
import { Output } from "./output.js";

export const service = "/process.Process/";
const inputPieceBytes = 1 << 20;
// The pauses in seconds before each new attempt to attach. They outlast the restart of a gateway.
const reattachDelays = [0, 0.2, 0.5, 1, 2, 4, 8];

/**
 * @typedef {object} OutputCallbacks
 * @property {(text: string) => unknown} [onStdout] A terminal writes to stdout.
 * @property {(text: string) => unknown} [onStderr]
 * @property {(data: Uint8Array) => unknown} [onData] Gets the bytes of all streams.
 */

/**
 * A process in a sandbox. It runs whether or not anybody waits for it, and keeps its sandbox in use only while somebody
 * follows its output.
 */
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
   * @param {{tag?: string, notice?: string, callbacks?: OutputCallbacks, stream?: AsyncGenerator<any, void>,
   *   abort?: AbortController, maxOutputBytes?: number, whole?: boolean}} [options]
   */
  constructor(front, pid, { tag, notice, callbacks = {}, stream, abort, maxOutputBytes, whole } = {}) {
    this.#front = front;
    this.#output = new Output(maxOutputBytes, whole);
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
    if (Object.values(callbacks).some(Boolean))
      this.#follow().catch(() => {}); // wait reports it
    else this.#closeUnread().catch(() => {});
  }

  /**
   * Passes output to the callbacks until the process ends, and attaches again if its connection breaks. The signal ends
   * only the wait.
   * @param {OutputCallbacks & {signal?: AbortSignal}} [options]
   * @returns {Promise<import("./typedefs.js").CommandResult>}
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
        if (broke && (await this.#front.api("info", {}, { signal })).state === "Suspended") {
          // Attaching would resume it.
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
        if (
          inCallback ||
          !(error instanceof Interrupted || error instanceof NotReady) ||
          failures === reattachDelays.length
        )
          throw error;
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
