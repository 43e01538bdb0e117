/**
 * Starts a process. Its output is followed from the start if there is a callback, or if a wait follows at once.
 * @param {any} front @param {string | readonly string[]} cmd
 * @param {{cwd?: string, envs?: Record<string, string>, timeout?: number, stdin?: boolean, pty?: object,
 *   user?: string, maxOutputBytes?: number, signal?: AbortSignal}} options
 * @param {OutputCallbacks} callbacks
 */
export function start(front: any, cmd: string | readonly string[], { cwd, envs, timeout, stdin, pty, user, maxOutputBytes, signal }: {
    cwd?: string;
    envs?: Record<string, string>;
    timeout?: number;
    stdin?: boolean;
    pty?: object;
    user?: string;
    maxOutputBytes?: number;
    signal?: AbortSignal;
}, callbacks: OutputCallbacks): Promise<CommandHandle>;
/**
 * Starts a command in the background, and sends it its input. It kills the command if that fails.
 * @param {any} front @param {string | readonly string[]} cmd
 * @param {Omit<import("./index.js").RunOptions, "stdin"> & {stdin?: string | Uint8Array | boolean}} options
 */
export function run(front: any, cmd: string | readonly string[], { stdin, onStdout, onStderr, ...options }: Omit<import("./index.js").RunOptions, "stdin"> & {
    stdin?: string | Uint8Array | boolean;
}): Promise<CommandHandle>;
/** Fails at once if the sandbox does not know the process. @param {any} sandbox @param {number} pid */
export function connect(sandbox: any, pid: number): Promise<CommandHandle>;
/** @param {any} front @returns {Promise<ProcessInfo[]>} */
export function list(front: any): Promise<ProcessInfo[]>;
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
    /**
     * @param {any} front @param {number} pid
     * @param {{tag?: string, notice?: string, callbacks?: OutputCallbacks, stream?: AsyncGenerator<any, void>, abort?: AbortController,
     *   maxOutputBytes?: number}} [options]
     */
    constructor(front: any, pid: number, { tag, notice, callbacks, stream, abort, maxOutputBytes }?: {
        tag?: string;
        notice?: string;
        callbacks?: OutputCallbacks;
        stream?: AsyncGenerator<any, void>;
        abort?: AbortController;
        maxOutputBytes?: number;
    });
    /** @readonly */
    readonly pid: number;
    /** How much output the sandbox had already dropped when this handle asked for it. It keeps the last 512 KiB. */
    missedBytes: number;
    /**
     * Passes output to the callbacks until the process ends, and attaches again if its connection breaks. The signal ends only the wait.
     * @param {OutputCallbacks & {signal?: AbortSignal}} [options]
     * @returns {Promise<import("./index.js").CommandResult>}
     */
    wait(options?: OutputCallbacks & {
        signal?: AbortSignal;
    }): Promise<import("./index.js").CommandResult>;
    /** Stops following the output. The process goes on, and a later wait continues where this one stopped. */
    disconnect(): Promise<void>;
    /** Writes to the process's input or terminal. Ctrl-C is "\x03". @param {string | Uint8Array} data */
    sendStdin(data: string | Uint8Array): Promise<void>;
    /** Makes the process read the end of its input. */
    closeStdin(): Promise<void>;
    /** Changes the size of the process's terminal. @param {{rows: number, cols: number}} size */
    resize(size: {
        rows: number;
        cols: number;
    }): Promise<void>;
    /**
     * Sends a signal, and returns false if the process and its descendants have ended. SIGKILL reaches all its
     * descendants, and the call returns when they have ended. Any other signal reaches its process group, or after its
     * end all that it has left running. The default is SIGKILL.
     */
    kill(signal?: string): Promise<boolean>;
    #private;
}
/** The terminals of a sandbox. */
export class Pty {
    /** @param {any} front */
    constructor(front: any);
    /**
     * Starts a command in a new terminal, by default the class's shell. It is killed after timeout seconds, by default never.
     * @param {PtyOptions} [options]
     */
    create(options?: PtyOptions): Promise<CommandHandle>;
    #private;
}
export type OutputCallbacks = {
    /**
     * A terminal writes to stdout.
     */
    onStdout?: ((text: string) => unknown) | undefined;
    onStderr?: ((text: string) => unknown) | undefined;
    /**
     * Gets the bytes of all streams.
     */
    onData?: ((data: Uint8Array) => unknown) | undefined;
};
export type ProcessInfo = {
    pid: number;
    cmd: string;
    args: string[];
    cwd?: string;
};
export type PtyOptions = OutputCallbacks & {
    cmd?: string | readonly string[];
    rows?: number;
    cols?: number;
    cwd?: string;
    envs?: Record<string, string>;
    timeout?: number;
    user?: string;
};
