/// <reference lib="esnext.disposable" preserve="true" />
export * from "./errors.js";
/**
 * @typedef {object} ConnectOptions
 * @property {string} [sandbox] One of the runtime's sandboxes. The default is its only one.
 * @property {string} [namespace]
 * @property {number} [timeout] How many seconds to wait for the sandbox. The default is 180.
 * @property {string} [instance] Tells apart several sandboxes of one name in a session.
 * @property {string} [port] The name of the port of an image's own MCP server.
 * @property {string} [path] The path of that server.
 * @property {string} [transport] "sse" if that server uses the older transport.
 */
/** @typedef {ConnectOptions & {session?: string, mountRole?: string, mountId?: string, replacesSession?: string, delegation?: string}} CreateOptions */
/**
 * @typedef {object} RunOptions
 * @property {string} [cwd]
 * @property {Record<string, string>} [envs]
 * @property {string} [stdin]
 * @property {number} [timeout] After how many seconds the command is killed. The default is the class's, the maximum 3600.
 * @property {(text: string) => unknown} [onStdout]
 * @property {(text: string) => unknown} [onStderr]
 * @property {AbortSignal} [signal] Cancels the call, which kills the command.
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
    /**
     * Gets the session's sandbox, or a new one, and waits until it is ready. The default session is a random one.
     * @param {string} runtime @param {CreateOptions} [options]
     */
    static create(runtime: string, options?: CreateOptions): Promise<Sandbox>;
    /**
     * Gets the session's sandbox, and throws Ended if it has none.
     * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
     */
    static connect(runtime: string, session: string, options?: ConnectOptions): Promise<Sandbox>;
    /** @private @param {string} url @param {string} session @param {string} mcpUrl */
    private constructor();
    /** @readonly */
    readonly session: string;
    /** The URL for a framework's own MCP client. @readonly */
    readonly mcpUrl: string;
    /** @readonly */
    readonly commands: Commands;
    /** @readonly */
    readonly files: Files;
    /** Returns the headers that an MCP client must send to mcpUrl. They hold the current token, which expires. */
    mcpHeaders(): {
        Authorization: string;
    };
    /**
     * Calls any tool, once. It throws Interrupted after timeout seconds, by default a little over an hour.
     * @param {string} tool @param {Record<string, unknown>} [args] @param {{signal?: AbortSignal, timeout?: number}} [options]
     */
    call(tool: string, args?: Record<string, unknown>, { signal, timeout }?: {
        signal?: AbortSignal;
        timeout?: number;
    }): Promise<ToolResult>;
    /**
     * Returns the sandbox's most recent loss of processes or files, if it had one.
     * @returns {Promise<Disruption | undefined>}
     */
    lastDisruption(): Promise<Disruption | undefined>;
    /** Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. */
    kill(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
    #private;
}
/** The commands of a sandbox. */
export class Commands {
    /** @param {string} url */
    constructor(url: string);
    /**
     * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor the timeout throws an error.
     * @param {string | readonly string[]} cmd @param {RunOptions} [options]
     * @returns {Promise<CommandResult>}
     */
    run(cmd: string | readonly string[], { cwd, envs, stdin, timeout, onStdout, onStderr, signal }?: RunOptions): Promise<CommandResult>;
    #private;
}
/**
 * @typedef {object} ReadLimits
 * @property {number} [maxBytes] The size of the largest file that is read. The default is 256 MiB.
 * @property {number} [timeout] After how many seconds the read fails. The default is 600.
 */
/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
    /** @param {string} url */
    constructor(url: string);
    /**
     * Reads a whole file as UTF-8 text.
     * @overload
     * @param {string} path @param {{format?: "text"} & ReadLimits} [options] @returns {Promise<string>}
     */
    read(path: string, options?: ({
        format?: "text";
    } & ReadLimits) | undefined): Promise<string>;
    /**
     * Reads a whole file as bytes.
     * @overload
     * @param {string} path @param {{format: "bytes"} & ReadLimits} options @returns {Promise<Uint8Array>}
     */
    read(path: string, options: {
        format: "bytes";
    } & ReadLimits): Promise<Uint8Array>;
    /**
     * Replaces a file, and makes missing folders. After an error, a file of more than 1 MiB may be incomplete.
     * @param {string} path @param {string | Uint8Array} data
     */
    write(path: string, data: string | Uint8Array): Promise<void>;
    /**
     * Lists a folder, up to 8 levels deep.
     * @param {string} [path] @param {{depth?: number}} [options]
     * @returns {Promise<Entry[]>}
     */
    list(path?: string, { depth }?: {
        depth?: number;
    }): Promise<Entry[]>;
    /** Says whether a file or folder exists. It follows symbolic links. @param {string} path */
    exists(path: string): Promise<boolean>;
    /**
     * Removes a file or an empty folder. With recursive, it removes a folder and its content.
     * @param {string} path @param {{recursive?: boolean}} [options]
     */
    remove(path: string, { recursive }?: {
        recursive?: boolean;
    }): Promise<void>;
    #private;
}
export type ConnectOptions = {
    /**
     * One of the runtime's sandboxes. The default is its only one.
     */
    sandbox?: string | undefined;
    namespace?: string | undefined;
    /**
     * How many seconds to wait for the sandbox. The default is 180.
     */
    timeout?: number | undefined;
    /**
     * Tells apart several sandboxes of one name in a session.
     */
    instance?: string | undefined;
    /**
     * The name of the port of an image's own MCP server.
     */
    port?: string | undefined;
    /**
     * The path of that server.
     */
    path?: string | undefined;
    /**
     * "sse" if that server uses the older transport.
     */
    transport?: string | undefined;
};
export type CreateOptions = ConnectOptions & {
    session?: string;
    mountRole?: string;
    mountId?: string;
    replacesSession?: string;
    delegation?: string;
};
export type RunOptions = {
    cwd?: string | undefined;
    envs?: Record<string, string> | undefined;
    stdin?: string | undefined;
    /**
     * After how many seconds the command is killed. The default is the class's, the maximum 3600.
     */
    timeout?: number | undefined;
    onStdout?: ((text: string) => unknown) | undefined;
    onStderr?: ((text: string) => unknown) | undefined;
    /**
     * Cancels the call, which kills the command.
     */
    signal?: AbortSignal | undefined;
};
export type CommandResult = {
    stdout: string;
    stderr: string;
    exitCode: number;
    timedOut: boolean;
    /**
     * The beginning of stdout or stderr is missing: each holds at most the last MiB.
     */
    truncated: boolean;
    /**
     * A process was killed at the sandbox's memory limit while the command ran.
     */
    outOfMemory?: boolean | undefined;
    /**
     * Which files or processes the sandbox has lost since the last call, and why.
     */
    notice?: string | undefined;
};
/**
 * An event that ended all processes of a sandbox, and removed its files except for those in `kept`.
 */
export type Disruption = {
    reason: string;
    message: string;
    kept: string[];
    at: Date;
};
export type Entry = {
    path: string;
    type: "file" | "directory" | "symlink" | "other";
    size: number;
    mode: string;
    modified: Date;
    note?: string;
};
export type ToolResult = {
    content: {
        type: string;
        text?: string;
        [field: string]: unknown;
    }[];
    structuredContent?: any;
    _meta?: Record<string, any>;
};
export type ReadLimits = {
    /**
     * The size of the largest file that is read. The default is 256 MiB.
     */
    maxBytes?: number | undefined;
    /**
     * After how many seconds the read fails. The default is 600.
     */
    timeout?: number | undefined;
};
