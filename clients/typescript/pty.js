import { checked } from "./options.js";
import { start } from "./process.js";

/** @import { OutputCallbacks } from "./command-handle.js" */

const ptyOptions = "cmd rows cols cwd envs timeout user onStdout onStderr onData";

/**
 * @typedef {OutputCallbacks & {cmd?: string | readonly string[], rows?: number, cols?: number, cwd?: string,
 *   envs?: Record<string, string>, timeout?: number, user?: string}} PtyOptions
 */

/** The terminals of a sandbox. */
export class Pty {
  #front;

  /** @param {any} front */
  constructor(front) {
    this.#front = front;
  }

  /**
   * Starts a command in a new terminal, by default the class's shell.
   * It is killed after timeout seconds, by default never.
   * @param {PtyOptions} [options]
   */
  async create(options = {}) {
    const { cmd = ["", "-i"], rows, cols, cwd, envs, timeout, user, ...callbacks } = checked(options, ptyOptions);
    const pty = { size: { rows, cols } };
    return start(this.#front, cmd, { cwd, envs: { TERM: "xterm-256color", ...envs }, timeout, user, pty }, callbacks);
  }
}
