/** The commands of a sandbox. */
export class Commands {
    /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
    constructor(url: string, front?: any);
    /**
     * Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the
     * sandbox still has.
     * @param {number} pid
     */
    connect(pid: number): Promise<CommandHandle>;
    /** Returns the background processes that run. */
    list(): Promise<import("./typedefs.js").ProcessInfo[]>;
    /** Kills a background process with its descendants, and returns false if all have ended. @param {number} pid */
    kill(pid: number): Promise<boolean>;
    /**
     * Starts a command in the background, once.
     * @overload
     * @param {string | readonly string[]} cmd @param {BackgroundOptions} options @returns {Promise<CommandHandle>}
     */
    run(cmd: string | readonly string[], options: BackgroundOptions): Promise<CommandHandle>;
    /**
     * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor your timeout
     * throws an error. It throws CommandStopped after 30 minutes unless you give timeout, and after 64 MiB of one stream
     * unless you give maxOutputBytes.
     * @overload
     * @param {string | readonly string[]} cmd @param {RunOptions & {background?: false}} [options]
     * @returns {Promise<CommandResult>}
     */
    run(cmd: string | readonly string[], options?: (RunOptions & {
        background?: false;
    }) | undefined): Promise<CommandResult>;
    #private;
}
import { CommandHandle } from "./command-handle.js";
import type { BackgroundOptions } from "./typedefs.js";
import type { RunOptions } from "./typedefs.js";
import type { CommandResult } from "./typedefs.js";
