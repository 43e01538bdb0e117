/**
 * @typedef {OutputCallbacks & {cmd?: string | readonly string[], rows?: number, cols?: number, cwd?: string,
 *   envs?: Record<string, string>, timeout?: number, user?: string}} PtyOptions
 */
/** The terminals of a sandbox. */
export class Pty {
    /** @param {any} front */
    constructor(front: any);
    /**
     * Starts a command in a new terminal, by default the class's shell.
     * It is killed after timeout seconds, by default never.
     * @param {PtyOptions} [options]
     */
    create(options?: PtyOptions): Promise<import("./command-handle.js").CommandHandle>;
    #private;
}
export type PtyOptions = OutputCallbacks & {
    cmd?: string | readonly string[];
    rows?: number;
    cols?: number;
    cwd?: string;
    envs?: Record<string, string>;
    timeout?: number;
    user?: string;
};
import type { OutputCallbacks } from "./command-handle.js";
