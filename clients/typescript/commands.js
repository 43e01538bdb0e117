import { constants } from "node:buffer";
import { retry } from "./attempts.js";
import { CommandHandle } from "./command-handle.js";
import { Front } from "./front.js";
import { checked, wrongOption } from "./options.js";
import * as processes from "./process.js";
import { run } from "./run.js";

/** @import { BackgroundOptions, CommandResult, Input, RunOptions } from "./typedefs.js" */

const runOptions = "cwd envs stdin timeout onStdout onStderr signal background user maxOutputBytes";

/** The commands of a sandbox. */
export class Commands {
  /** @type {Front} */
  #front;

  /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
  constructor(url, front = new Front(url)) {
    this.#front = front;
  }

  /**
   * Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the
   * sandbox still has.
   * @param {number} pid
   */
  connect(pid) {
    return retry(() => processes.connect(this.#front, pid));
  }

  /** Returns the background processes that run. */
  list() {
    return retry(() => processes.list(this.#front));
  }

  /** Kills a background process with its descendants, and returns false if all have ended. @param {number} pid */
  kill(pid) {
    return new CommandHandle(this.#front, pid).kill();
  }

  /**
   * Starts a command in the background, once.
   * @overload
   * @param {string | readonly string[]} cmd @param {BackgroundOptions} options @returns {Promise<CommandHandle>}
   */
  /**
   * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor your timeout
   * throws an error. It throws CommandStopped after 30 minutes unless you give timeout, and after 64 MiB of one stream
   * unless you give maxOutputBytes.
   * @overload
   * @param {string | readonly string[]} cmd @param {RunOptions & {background?: false}} [options]
   * @returns {Promise<CommandResult>}
   */
  /**
   * @param {string | readonly string[]} cmd @param {BackgroundOptions | RunOptions & {background?: false}} [options]
   * @returns {Promise<CommandResult | CommandHandle>}
   */
  async run(cmd, options = {}) {
    /** @type {Omit<RunOptions, "stdin"> & {stdin?: Input | boolean, background?: boolean}} */
    const given = checked(options, runOptions);
    const { background, stdin, cwd, envs, timeout, onStdout, onStderr, signal, user, maxOutputBytes } = given;
    const rest = { cwd, envs, timeout, onStdout, onStderr, signal, user, maxOutputBytes };
    if (maxOutputBytes !== undefined) checkOutputLimit(maxOutputBytes);
    if (background) return processes.run(this.#front, cmd, { ...rest, stdin });
    if (stdin === true) throw new TypeError("stdin: true needs background: true: otherwise give the input as a string");
    return run(this.#front, cmd, { ...rest, stdin: stdin || undefined });
  }
}

/** The result holds strings, and their length is limited. @param {number} bytes */
function checkOutputLimit(bytes) {
  if (Number.isInteger(bytes) && bytes >= 1 && bytes <= constants.MAX_STRING_LENGTH) return;
  throw wrongOption("maxOutputBytes", bytes, `a whole number from 1 to ${constants.MAX_STRING_LENGTH}`);
}
