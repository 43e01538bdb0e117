export const service: "/process.Process/";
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
    /**
     * @param {any} front @param {number} pid
     * @param {{tag?: string, notice?: string, callbacks?: OutputCallbacks, stream?: AsyncGenerator<any, void>,
     *   abort?: AbortController, maxOutputBytes?: number, whole?: boolean}} [options]
     */
    constructor(front: any, pid: number, { tag, notice, callbacks, stream, abort, maxOutputBytes, whole }?: {
        tag?: string;
        notice?: string;
        callbacks?: OutputCallbacks;
        stream?: AsyncGenerator<any, void>;
        abort?: AbortController;
        maxOutputBytes?: number;
        whole?: boolean;
    });
    /** @readonly */
    readonly pid: number;
    /** How much output the sandbox had already dropped when this handle asked for it. It keeps the last 512 KiB. */
    missedBytes: number;
    /**
     * Passes output to the callbacks until the process ends, and attaches again if its connection breaks. The signal ends
     * only the wait.
     * @param {OutputCallbacks & {signal?: AbortSignal}} [options]
     * @returns {Promise<import("./typedefs.js").CommandResult>}
     */
    wait(options?: OutputCallbacks & {
        signal?: AbortSignal;
    }): Promise<import("./typedefs.js").CommandResult>;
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
