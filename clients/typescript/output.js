import { StringDecoder } from "node:string_decoder";
import { CommandStopped } from "./errors.js";
import { keptBytes, Tail } from "./tail.js";

/**
 * @typedef {object} End The last event of a process.
 * @property {number} exitCode
 * @property {boolean} [timedOut]
 * @property {boolean} [outOfMemory]
 * @property {boolean} [truncated]
 * @property {string} [notice]
 * @property {boolean} [outputMayBeMissing]
 */

/** The output of a process: it goes to the callbacks, and its end is kept for the result. */
export class Output {
  #stdout;
  #stderr;
  #whole;
  /** How many bytes the process had written up to the last that were taken. */
  offset = 0;

  /**
   * @param {number} [maxBytes] How much of each stream the result keeps.
   * @param {boolean} [whole] Makes take throw CommandStopped instead of dropping the beginning of the output.
   */
  constructor(maxBytes, whole = false) {
    this.#whole = whole;
    this.#stdout = { tail: new Tail(maxBytes), decoder: new StringDecoder() };
    this.#stderr = { tail: new Tail(maxBytes), decoder: new StringDecoder() };
  }

  /**
   * @param {{stdout?: string, stderr?: string, pty?: string}} data An event of the process, in base64.
   * @param {import("./command-handle.js").OutputCallbacks} callbacks
   */
  async take(data, { onStdout, onStderr, onData }) {
    const bytes = Buffer.from(data.stdout ?? data.stderr ?? data.pty ?? "", "base64");
    const { tail, decoder } = data.stderr ? this.#stderr : this.#stdout;
    const onText = data.stderr ? onStderr : onStdout;
    this.offset += bytes.length;
    tail.add(bytes);
    if (this.#whole && tail.truncated) {
      const excess = `its ${data.stderr ? "stderr" : "stdout"} exceeded ${keptBytes >> 20} MiB`;
      const remedy = "redirect it to a file, or give maxOutputBytes to keep only its end";
      throw this.stopped(`${excess}: ${remedy}`, "OutputTooLarge");
    }
    const text = onText && decoder.write(bytes);
    await onData?.(bytes);
    if (text) await onText(text);
  }

  /** @param {string} why @param {string} reason */
  stopped(why, reason) {
    const error = new CommandStopped(`the command was killed, because ${why}`, reason);
    error.stdout = this.#stdout.tail.text();
    error.stderr = this.#stderr.tail.text();
    return error;
  }

  /**
   * @param {End} end @param {string} [loss] What the sandbox had lost before the process started.
   * @returns {import("./typedefs.js").CommandResult}
   */
  result(end, loss) {
    const notice = [loss, end.notice].filter(Boolean).join(" ");
    return {
      stdout: this.#stdout.tail.text(),
      stderr: this.#stderr.tail.text(),
      exitCode: Number(end.exitCode),
      timedOut: end.timedOut ?? false,
      truncated: Boolean(end.truncated) || this.#stdout.tail.truncated || this.#stderr.tail.truncated,
      ...(end.outOfMemory && { outOfMemory: true }),
      ...(notice && { notice }),
      ...(end.outputMayBeMissing && { outputMayBeMissing: true }),
    };
  }
}
