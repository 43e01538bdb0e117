/// <reference lib="esnext.disposable" preserve="true" />
export * from "./errors.js";
export { Client } from "./client.js";
export { CodeContexts } from "./code.js";
/**
 * @typedef {object} ConnectOptions
 * @property {import("./client.js").Client} [client] The gateway and the credential. The default is the environment's.
 * @property {string} [sandbox] One of the runtime's sandboxes. The default is its only one.
 * @property {string} [namespace]
 * @property {number} [timeout] How many seconds to wait for the sandbox. The default is 180.
 * @property {string} [instance] Tells apart several sandboxes of one name in a session.
 * @property {string} [port] The name of the port of an image's own MCP server.
 * @property {string} [path] The path of that server.
 * @property {string} [transport] "sse" if that server uses the older transport.
 */
/**
 * @typedef {object} Settings
 * @property {Record<string, string>} [envs] Variables for all commands. They are fixed when the sandbox is created, as its metadata is.
 * @property {Record<string, string>} [metadata] What list finds the sandbox by.
 * @property {number} [keepFor] As the method of this name.
 * @property {number} [endAfter] As the method of this name.
 * @property {boolean} [suspendAtEnd] Suspends the sandbox where it would otherwise end.
 * @property {string} [image] It replaces the class's image, if the class allows that. So do cpu, memory and disk.
 * @property {number | string} [cpu] A number of cores, or a quantity such as "500m".
 * @property {number | string} [memory] A number of MiB, or a quantity such as "2Gi".
 * @property {number | string} [disk] A number of MiB, or a quantity such as "10Gi".
 * @property {number | string} [sharedMemory] The size of /dev/shm, given like memory. It needs a class with fullRoot.
 * @property {boolean} [network] false gives up the network of the class.
 * @property {readonly string[]} [hosts] It limits the sandbox to these hosts from the start, as setHosts does later.
 * @property {string | Snapshot} [snapshot] The sandbox starts with its files and image. A string is a name or an ID.
 */
/**
 * @typedef {object} WaitOptions
 * @property {boolean} [failOnLoss] Calls throw Lost once the sandbox has restarted or got a new pod.
 * @property {(text: string) => unknown} [onProgress] Hears what the sandbox waits for.
 * @property {AbortSignal} [signal] Cancels the wait.
 */
/**
 * @typedef {object} Snapshot The files of a sandbox at one moment.
 * @property {string} id
 * @property {string} [name]
 * @property {number} size In compressed bytes.
 * @property {string} session The session of the sandbox that it was taken from.
 * @property {string} image
 * @property {Date} createdAt
 * @property {Date} [expiresAt] Using the snapshot postpones it. It is missing if the snapshot is kept.
 */
/**
 * @typedef {object} Proposal Changes that need a person's approval. The counts are of files.
 * @property {string} id It stays the same when a later proposal of the sandbox takes this one's place.
 * @property {string} name What a reviewer sees.
 * @property {"Pending" | "Approved" | "PartlyApproved" | "Rejected" | "Superseded" | "Expired"} state Superseded means
 *   that the sandbox has taken its changes back, or that the project no longer requires approval.
 * @property {number} added
 * @property {number} changed
 * @property {number} removed
 * @property {number} conflicts
 * @property {Date} expiresAt
 * @property {string} [decidedBy]
 * @property {string} [reason] The reviewer's note.
 * @property {string[]} leftOut The paths that a partial approval has declined.
 */
/**
 * @typedef {object} SnapshotOptions
 * @property {boolean} [keep] Keeps the snapshot until it is deleted. Otherwise it expires if it is not used.
 * @property {number} [timeout] How many seconds to wait for the snapshot. The default is 900.
 * @property {(text: string) => unknown} [onProgress] Hears how much is stored.
 * @property {AbortSignal} [signal] Cancels the snapshot.
 */
/**
 * @typedef {object} BuildOptions
 * @property {string} [name] The template replaces the runtime's earlier snapshot of this name.
 * @property {string} [dockerfile] Its path, relative to the folder. The default is "Dockerfile".
 * @property {Record<string, string>} [args] The values of the Dockerfile's ARGs. They must not be secret.
 * @property {string} [target] The stage to build. The default is the last.
 * @property {string} [sandbox] Which of the runtime's sandboxes runs the steps. The default is its only one.
 * @property {number | string} [cpu] As for create, for the build's sandbox. So are memory, disk and network.
 * @property {number | string} [memory]
 * @property {number | string} [disk]
 * @property {boolean} [network]
 * @property {boolean} [keep] Keeps the template until it is deleted. Otherwise it expires if it is not used.
 * @property {boolean} [cache] false runs the steps even if an equal build has done so.
 * @property {boolean} [start] false keeps ENTRYPOINT and CMD from running when a sandbox starts from the template.
 * @property {number} [timeout] After how many seconds the call throws NotReady. The default is 4500.
 * @property {(line: string) => unknown} [onLog] Gets each line of the log.
 * @property {AbortSignal} [signal] Cancels the call, but not a build that has started.
 * @property {import("./client.js").Client} [client]
 * @property {string} [namespace]
 */
/**
 * @typedef {object} Template The result of a build.
 * @property {string} id The ID of its snapshot.
 * @property {boolean} cached An equal build had already made it.
 * @property {string[]} entrypoint The Dockerfile's ENTRYPOINT, as a program with its arguments.
 * @property {string[]} cmd The Dockerfile's CMD, in the same form.
 */
/**
 * @typedef {object} ForkOptions
 * @property {number} [timeout] How many seconds to wait for the snapshot, and then for the forks. The default is 180.
 * @property {number} [keepFor] As for create. The default is what the source has left.
 * @property {number} [endAfter] As for create. The default is what the source has left.
 * @property {boolean} [failOnLoss] As for create. The default is the source's.
 * @property {(text: string) => unknown} [onProgress] Hears how much is stored, and then what the forks wait for.
 * @property {AbortSignal} [signal] Cancels the call, which ends the forks.
 */
/** @typedef {{user?: string}} UserOption Another user than the class's needs a class with fullRoot. */
/** @typedef {ConnectOptions & {session?: string, mountRole?: string, mountId?: string, replacesSession?: string, delegation?: string} & Settings & WaitOptions} CreateOptions */
/**
 * @typedef {object} NetworkOptions
 * @property {readonly string[] | Record<string, readonly string[]>} [networks] The networks that a member joins, or its
 *   aliases on each of them. The default is ["default"].
 * @property {readonly string[]} [aliases] Further names on all of its networks.
 */
/**
 * @typedef {Omit<Settings & WaitOptions, "suspendAtEnd" | "signal"> & Pick<ConnectOptions, "sandbox" | "timeout">
 *   & NetworkOptions} MemberOptions
 */
/**
 * @typedef {Pick<CreateOptions, "session" | "namespace" | "client" | "timeout" | "metadata" | "keepFor" | "endAfter">
 *   & WaitOptions} GroupOptions
 */
/**
 * @typedef {object} SandboxInfo session, sandbox and instance are what connect takes.
 * @property {string} session
 * @property {string} sandbox
 * @property {string} instance
 * @property {string} claim
 * @property {"starting" | "running" | "suspended"} state
 * @property {Record<string, string>} metadata
 * @property {Date} createdAt
 * @property {Date} [keepUntil]
 * @property {Date} [endAt]
 * @property {string} [image] An older server leaves it out.
 * @property {number} [cpu] The limit in cores.
 * @property {number} [memory] The limit in MiB.
 * @property {number} [disk] The limit in MiB.
 * @property {boolean} network It is false if the sandbox was created with network: false.
 * @property {string[]} [hosts] Its current list of hosts, unless it reaches all that its Connections allow.
 */
/**
 * @typedef {object} Metrics CPU is in cores, and the rest in bytes. A figure is missing if the sandbox cannot tell it,
 *   or has no such limit.
 * @property {Date} time
 * @property {number} [cpuUsed] The average of the last few seconds.
 * @property {number} [cpuLimit]
 * @property {number} [memoryUsed] It does not include memoryCached.
 * @property {number} [memoryCached] The content of files.
 * @property {number} [memoryLimit]
 * @property {number} [diskUsed] The disk is the volume that holds the working folder.
 * @property {number} [diskLimit]
 */
/** @typedef {{name: string, type: "create" | "write" | "remove" | "rename" | "chmod"}} FileEvent */
/** @typedef {{stop: () => void, done: Promise<void>}} Watch done is rejected if the watch ends for another reason than stop. */
/** @typedef {string | Uint8Array} Input */
/**
 * @typedef {object} RunOptions
 * @property {string} [cwd]
 * @property {Record<string, string>} [envs]
 * @property {Input} [stdin]
 * @property {string} [user] Another user than the class's needs a class with fullRoot.
 * @property {number} [maxOutputBytes] How much of the end of each stream the result keeps. The default is 1 MiB.
 * @property {number} [timeout] After how many seconds the command is killed. 0 means never. The default is the class's.
 * @property {(text: string) => unknown} [onStdout]
 * @property {(text: string) => unknown} [onStderr]
 * @property {AbortSignal} [signal] Cancels the call, which kills the command.
 */
/**
 * @typedef {Omit<RunOptions, "stdin"> & {background: true, stdin?: string | Uint8Array | boolean}} BackgroundOptions
 * There is no timeout by default, and stdin: true keeps the input open for sendStdin.
 */
/**
 * @typedef {object} CommandResult
 * @property {string} stdout
 * @property {string} stderr
 * @property {number} exitCode
 * @property {boolean} timedOut
 * @property {boolean} truncated The beginning of stdout or stderr is missing: each holds at most the last maxOutputBytes.
 * @property {boolean} [outOfMemory] A process was killed at the sandbox's memory limit while the command ran.
 * @property {string} [notice] Which files or processes the sandbox has lost since the last call, and why.
 * @property {boolean} [outputMayBeMissing] A process that the command started still had the output open when the
 *   command ended. What that process writes later is discarded.
 */
/**
 * @typedef {object} Disruption An event that ended all processes of a sandbox, and removed its files except for those in `kept`.
 * @property {string} reason
 * @property {string} message
 * @property {string[]} kept
 * @property {Date} at
 * @property {Date} [restoredTo] If the sandbox started from a snapshot, the lost files are back as they were then.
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
     * Gets the session's group, or a new one: up to 16 sandboxes that reach each other by name, and end together. With
     * failOnLoss, the loss of any member makes the calls to all throw Lost. The class must permit groups.
     * Each member takes the options of create, and the NetworkOptions.
     * @param {string} runtime @param {Record<string, MemberOptions>} members @param {GroupOptions} [options]
     * @returns {Promise<Record<string, Sandbox>>}
     */
    static createGroup(runtime: string, members: Record<string, MemberOptions>, options?: GroupOptions): Promise<Record<string, Sandbox>>;
    /**
     * Gets the session's sandbox, and throws Ended if it has none.
     * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
     */
    static connect(runtime: string, session: string, options?: ConnectOptions): Promise<Sandbox>;
    /**
     * Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count as use.
     * @param {string} runtime
     * @param {{client?: import("./client.js").Client, namespace?: string, metadata?: Record<string, string>,
     *   state?: SandboxInfo["state"]}} [options]
     * @returns {Promise<SandboxInfo[]>}
     */
    static list(runtime: string, options?: {
        client?: import("./client.js").Client;
        namespace?: string;
        metadata?: Record<string, string>;
        state?: SandboxInfo["state"];
    }): Promise<SandboxInfo[]>;
    /**
     * Ends the runtime's sandboxes that have all of this metadata, without grace, and returns their number. If one cannot
     * be ended, it ends the others and then throws the error.
     * @param {string} runtime
     * @param {{metadata: Record<string, string>, client?: import("./client.js").Client, namespace?: string}} options
     */
    static killAll(runtime: string, options: {
        metadata: Record<string, string>;
        client?: import("./client.js").Client;
        namespace?: string;
    }): Promise<number>;
    /**
     * Returns the runtime's snapshots, the newest first.
     * @param {string} runtime @param {{client?: import("./client.js").Client, namespace?: string}} [options]
     * @returns {Promise<Snapshot[]>}
     */
    static listSnapshots(runtime: string, options?: {
        client?: import("./client.js").Client;
        namespace?: string;
    }): Promise<Snapshot[]>;
    /**
     * Deletes a snapshot, and returns false if there was none. Sandboxes that started from it are unaffected.
     * @param {string} runtime @param {string | Snapshot} snapshot A string is a name or an ID.
     * @param {{client?: import("./client.js").Client, namespace?: string}} [options]
     */
    static deleteSnapshot(runtime: string, snapshot: string | Snapshot, options?: {
        client?: import("./client.js").Client;
        namespace?: string;
    }): Promise<boolean>;
    /**
     * Builds a template from the Dockerfile in a folder, or throws BuildFailed. Give the template's ID or name as the
     * snapshot of create. If the call ends early, the build goes on, and an equal call joins it.
     * @param {string} runtime @param {string} folder @param {BuildOptions} [options]
     * @returns {Promise<Template>}
     */
    static build(runtime: string, folder: string, options?: BuildOptions): Promise<Template>;
    /**
     * Returns a proposal, or the one that has taken its place, once it is no longer Pending. It works after the sandbox
     * has ended, and does not keep it alive. After timeout seconds it throws NotReady.
     * @param {string} runtime @param {string | Proposal} proposal A string is an ID or a name.
     * @param {{client?: import("./client.js").Client, namespace?: string, timeout?: number,
     *   signal?: AbortSignal}} [options]
     * @returns {Promise<Proposal>}
     */
    static waitForDecision(runtime: string, proposal: string | Proposal, options?: {
        client?: import("./client.js").Client;
        namespace?: string;
        timeout?: number;
        signal?: AbortSignal;
    }): Promise<Proposal>;
    /** @private @param {Front} front @param {string} session @param {string} mcpUrl */
    private constructor();
    /** @readonly */
    readonly session: string;
    /** The URL for a framework's own MCP client. @readonly */
    readonly mcpUrl: string;
    /** @readonly */
    readonly commands: Commands;
    /** @readonly */
    readonly files: Files;
    /** @readonly */
    readonly pty: processes.Pty;
    /** @readonly @type {import("./code.js").CodeContexts} */
    readonly codeContexts: import("./code.js").CodeContexts;
    /**
     * Saves the sandbox's files, so that new sandboxes can start from them. Its processes are stopped meanwhile.
     * @param {string} [name] The snapshot replaces the runtime's earlier one of this name.
     * @param {SnapshotOptions} [options]
     * @returns {Promise<Snapshot>}
     */
    snapshot(name?: string, options?: SnapshotOptions): Promise<Snapshot>;
    /**
     * Submits the sandbox's changes to a project that requires approval, and returns undefined if nothing has changed.
     * Changes that were rejected or left out are proposed again only if the file has changed since, or with
     * includeDeclined. The end of a sandbox proposes its changes too.
     * @param {{includeDeclined?: boolean, timeout?: number, signal?: AbortSignal}} [options]
     * @returns {Promise<Proposal | undefined>}
     */
    propose(options?: {
        includeDeclined?: boolean;
        timeout?: number;
        signal?: AbortSignal;
    }): Promise<Proposal | undefined>;
    /**
     * Returns new sandboxes with this one's files and settings, each in a random session of its own. If one fails, it
     * ends the others and throws the error.
     * @param {number} [count] From 1 to 100. The default is 1.
     * @param {ForkOptions} [options]
     * @returns {Promise<Sandbox[]>}
     */
    fork(count?: number, options?: ForkOptions): Promise<Sandbox[]>;
    /** Describes the sandbox. It does not count as use. */
    getInfo(): Promise<SandboxInfo>;
    /**
     * Returns the current use of CPU, memory and disk. It does not count as use, and resumes no sandbox.
     * @returns {Promise<Metrics>}
     */
    metrics(): Promise<Metrics>;
    /**
     * Returns a link that opens a port of the sandbox in a browser, for expiresIn seconds: by default an hour, and at most a day.
     * @param {number} port @param {{expiresIn?: number}} [options]
     * @returns {Promise<string>}
     */
    getUrl(port: number, options?: {
        expiresIn?: number;
    }): Promise<string>;
    /** Keeps the sandbox from being idle for this long, for example while a background process runs. @param {number} seconds */
    keepFor(seconds: number): Promise<void>;
    /** Ends the sandbox after this long, even if it is in use. A later call replaces the time. @param {number} seconds */
    endAfter(seconds: number): Promise<void>;
    /**
     * Limits the sandbox to these hosts of its Connections. An empty array allows nothing, and null all that the
     * Connections allow. It resolves once connections to other hosts have been closed. If it throws, the sandbox may have
     * either list.
     * @param {readonly string[] | null} hosts
     */
    setHosts(hosts: readonly string[] | null): Promise<void>;
    /**
     * Ends the sandbox's processes. The next command or file call resumes it. A class with snapshots keeps all files, and
     * any other those of its workspace. If the snapshot fails, this throws SnapshotFailed, and the sandbox keeps running.
     */
    suspend(): Promise<void>;
    /** Runs code, once. Its variables stay for later code. @param {string} code @param {CodeOptions} [options] */
    runCode(code: string, options?: CodeOptions): Promise<import("./code.js").Execution>;
    /** Returns the headers that an MCP client must send to mcpUrl. They hold the current token, which expires. */
    mcpHeaders(): {
        Authorization: string;
    };
    /**
     * Calls any tool, once. It throws Interrupted after timeout seconds, by default a little over an hour.
     * @param {string} tool @param {Record<string, unknown>} [args] @param {{signal?: AbortSignal, timeout?: number}} [options]
     */
    call(tool: string, args?: Record<string, unknown>, options?: {
        signal?: AbortSignal;
        timeout?: number;
    }): Promise<import("./index.js").ToolResult>;
    /**
     * Returns the sandbox's most recent loss of processes or files, if it had one.
     * @returns {Promise<Disruption | undefined>}
     */
    lastDisruption(): Promise<Disruption | undefined>;
    /**
     * Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it ends for good.
     * @param {{now?: boolean}} [options]
     */
    kill(options?: {
        now?: boolean;
    }): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
    #private;
}
/** The commands of a sandbox. */
export class Commands {
    /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
    constructor(url: string, front?: any);
    /** Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the sandbox still has. @param {number} pid */
    connect(pid: number): Promise<processes.CommandHandle>;
    /** Returns the background processes that run. */
    list(): Promise<processes.ProcessInfo[]>;
    /** Kills a background process with its descendants, and returns false if all have ended. @param {number} pid */
    kill(pid: number): Promise<boolean>;
    /**
     * Starts a command in the background, once.
     * @overload
     * @param {string | readonly string[]} cmd @param {BackgroundOptions} options @returns {Promise<processes.CommandHandle>}
     */
    run(cmd: string | readonly string[], options: BackgroundOptions): Promise<processes.CommandHandle>;
    /**
     * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor the timeout throws an error.
     * @overload
     * @param {string | readonly string[]} cmd @param {RunOptions & {background?: false}} [options] @returns {Promise<CommandResult>}
     */
    run(cmd: string | readonly string[], options?: (RunOptions & {
        background?: false;
    }) | undefined): Promise<CommandResult>;
    #private;
}
/**
 * @typedef {object} ReadLimits
 * @property {number} [maxBytes] The size of the largest file that is read. The default is 256 MiB.
 * @property {number} [timeout] After how many seconds the read fails. The default is 600.
 * @property {string} [user]
 */
/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
    /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
    constructor(url: string, front?: any);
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
     * Yields the pieces of a file, without a timeout.
     * @overload
     * @param {string} path @param {{format: "stream", maxBytes?: number} & UserOption} options @returns {Promise<AsyncIterable<Uint8Array>>}
     */
    read(path: string, options: {
        format: "stream";
        maxBytes?: number;
    } & UserOption): Promise<AsyncIterable<Uint8Array>>;
    /**
     * Replaces a file by text, bytes or a stream, and makes missing folders. A write that breaks off leaves the old file.
     * @param {string} path @param {string | Uint8Array | AsyncIterable<Uint8Array | string>} data @param {UserOption} [options]
     */
    write(path: string, data: string | Uint8Array | AsyncIterable<Uint8Array | string>, options?: UserOption): Promise<void>;
    /**
     * Copies a local file to a path, or what is in a local folder into a folder.
     * Modes, modification times and symbolic links are kept.
     * @param {string} local @param {string} path @param {{signal?: AbortSignal} & UserOption} [options]
     */
    upload(local: string, path: string, options?: {
        signal?: AbortSignal;
    } & UserOption): Promise<void>;
    /**
     * Copies a file to a local path, or what is in a folder into a local folder: by default at most 4 GiB and 200,000 entries.
     * @param {string} path @param {string} local @param {{maxBytes?: number, maxEntries?: number, signal?: AbortSignal} & UserOption} [options]
     * @returns {Promise<string[]>} What it left out: links that lead outside, and entries that this system cannot create.
     */
    download(path: string, local: string, options?: {
        maxBytes?: number;
        maxEntries?: number;
        signal?: AbortSignal;
    } & UserOption): Promise<string[]>;
    /** Describes a file, a folder or a link, with its absolute path. @param {string} path @param {UserOption} [options] */
    getInfo(path: string, options?: UserOption): Promise<import("./index.js").Entry>;
    /** Makes a folder with its missing parents, and returns false if it exists. @param {string} path @param {UserOption} [options] */
    makeDir(path: string, options?: UserOption): Promise<boolean>;
    /** Moves a file or a folder, also to another volume. @param {string} oldPath @param {string} newPath @param {UserOption} [options] */
    rename(oldPath: string, newPath: string, options?: UserOption): Promise<import("./index.js").Entry>;
    /**
     * Watches a folder from now on. An event's name is relative to it.
     * @param {string} path @param {(event: FileEvent) => unknown} onEvent @param {{recursive?: boolean} & UserOption} [options]
     */
    watchDir(path: string, onEvent: (event: FileEvent) => unknown, options?: {
        recursive?: boolean;
    } & UserOption): Promise<import("./index.js").Watch>;
    /**
     * Lists a folder, up to 8 levels deep.
     * @param {string} [path] @param {{depth?: number} & UserOption} [options]
     * @returns {Promise<Entry[]>}
     */
    list(path?: string, options?: {
        depth?: number;
    } & UserOption): Promise<Entry[]>;
    /** Says whether a file or folder exists. It follows symbolic links. @param {string} path @param {UserOption} [options] */
    exists(path: string, options?: UserOption): Promise<boolean>;
    /**
     * Removes a file or an empty folder. With recursive, it removes a folder and its content.
     * @param {string} path @param {{recursive?: boolean} & UserOption} [options]
     */
    remove(path: string, options?: {
        recursive?: boolean;
    } & UserOption): Promise<void>;
    #private;
}
export type ClientOptions = import("./client.js").ClientOptions;
export type CodeOptions = import("./code.js").CodeOptions;
export type Execution = import("./code.js").Execution;
export type Result = import("./code.js").Result;
export type ProcessInfo = import("./process.js").ProcessInfo;
export type ConnectOptions = {
    /**
     * The gateway and the credential. The default is the environment's.
     */
    client?: import("./client.js").Client | undefined;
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
export type Settings = {
    /**
     * Variables for all commands. They are fixed when the sandbox is created, as its metadata is.
     */
    envs?: Record<string, string> | undefined;
    /**
     * What list finds the sandbox by.
     */
    metadata?: Record<string, string> | undefined;
    /**
     * As the method of this name.
     */
    keepFor?: number | undefined;
    /**
     * As the method of this name.
     */
    endAfter?: number | undefined;
    /**
     * Suspends the sandbox where it would otherwise end.
     */
    suspendAtEnd?: boolean | undefined;
    /**
     * It replaces the class's image, if the class allows that. So do cpu, memory and disk.
     */
    image?: string | undefined;
    /**
     * A number of cores, or a quantity such as "500m".
     */
    cpu?: string | number | undefined;
    /**
     * A number of MiB, or a quantity such as "2Gi".
     */
    memory?: string | number | undefined;
    /**
     * A number of MiB, or a quantity such as "10Gi".
     */
    disk?: string | number | undefined;
    /**
     * The size of /dev/shm, given like memory. It needs a class with fullRoot.
     */
    sharedMemory?: string | number | undefined;
    /**
     * false gives up the network of the class.
     */
    network?: boolean | undefined;
    /**
     * It limits the sandbox to these hosts from the start, as setHosts does later.
     */
    hosts?: readonly string[] | undefined;
    /**
     * The sandbox starts with its files and image. A string is a name or an ID.
     */
    snapshot?: string | Snapshot | undefined;
};
export type WaitOptions = {
    /**
     * Calls throw Lost once the sandbox has restarted or got a new pod.
     */
    failOnLoss?: boolean | undefined;
    /**
     * Hears what the sandbox waits for.
     */
    onProgress?: ((text: string) => unknown) | undefined;
    /**
     * Cancels the wait.
     */
    signal?: AbortSignal | undefined;
};
/**
 * The files of a sandbox at one moment.
 */
export type Snapshot = {
    id: string;
    name?: string | undefined;
    /**
     * In compressed bytes.
     */
    size: number;
    /**
     * The session of the sandbox that it was taken from.
     */
    session: string;
    image: string;
    createdAt: Date;
    /**
     * Using the snapshot postpones it. It is missing if the snapshot is kept.
     */
    expiresAt?: Date | undefined;
};
/**
 * Changes that need a person's approval. The counts are of files.
 */
export type Proposal = {
    /**
     * It stays the same when a later proposal of the sandbox takes this one's place.
     */
    id: string;
    /**
     * What a reviewer sees.
     */
    name: string;
    /**
     * Superseded means
     * that the sandbox has taken its changes back, or that the project no longer requires approval.
     */
    state: "Pending" | "Approved" | "PartlyApproved" | "Rejected" | "Superseded" | "Expired";
    added: number;
    changed: number;
    removed: number;
    conflicts: number;
    expiresAt: Date;
    decidedBy?: string | undefined;
    /**
     * The reviewer's note.
     */
    reason?: string | undefined;
    /**
     * The paths that a partial approval has declined.
     */
    leftOut: string[];
};
export type SnapshotOptions = {
    /**
     * Keeps the snapshot until it is deleted. Otherwise it expires if it is not used.
     */
    keep?: boolean | undefined;
    /**
     * How many seconds to wait for the snapshot. The default is 900.
     */
    timeout?: number | undefined;
    /**
     * Hears how much is stored.
     */
    onProgress?: ((text: string) => unknown) | undefined;
    /**
     * Cancels the snapshot.
     */
    signal?: AbortSignal | undefined;
};
export type BuildOptions = {
    /**
     * The template replaces the runtime's earlier snapshot of this name.
     */
    name?: string | undefined;
    /**
     * Its path, relative to the folder. The default is "Dockerfile".
     */
    dockerfile?: string | undefined;
    /**
     * The values of the Dockerfile's ARGs. They must not be secret.
     */
    args?: Record<string, string> | undefined;
    /**
     * The stage to build. The default is the last.
     */
    target?: string | undefined;
    /**
     * Which of the runtime's sandboxes runs the steps. The default is its only one.
     */
    sandbox?: string | undefined;
    /**
     * As for create, for the build's sandbox. So are memory, disk and network.
     */
    cpu?: string | number | undefined;
    memory?: string | number | undefined;
    disk?: string | number | undefined;
    network?: boolean | undefined;
    /**
     * Keeps the template until it is deleted. Otherwise it expires if it is not used.
     */
    keep?: boolean | undefined;
    /**
     * false runs the steps even if an equal build has done so.
     */
    cache?: boolean | undefined;
    /**
     * false keeps ENTRYPOINT and CMD from running when a sandbox starts from the template.
     */
    start?: boolean | undefined;
    /**
     * After how many seconds the call throws NotReady. The default is 4500.
     */
    timeout?: number | undefined;
    /**
     * Gets each line of the log.
     */
    onLog?: ((line: string) => unknown) | undefined;
    /**
     * Cancels the call, but not a build that has started.
     */
    signal?: AbortSignal | undefined;
    client?: import("./client.js").Client | undefined;
    namespace?: string | undefined;
};
/**
 * The result of a build.
 */
export type Template = {
    /**
     * The ID of its snapshot.
     */
    id: string;
    /**
     * An equal build had already made it.
     */
    cached: boolean;
    /**
     * The Dockerfile's ENTRYPOINT, as a program with its arguments.
     */
    entrypoint: string[];
    /**
     * The Dockerfile's CMD, in the same form.
     */
    cmd: string[];
};
export type ForkOptions = {
    /**
     * How many seconds to wait for the snapshot, and then for the forks. The default is 180.
     */
    timeout?: number | undefined;
    /**
     * As for create. The default is what the source has left.
     */
    keepFor?: number | undefined;
    /**
     * As for create. The default is what the source has left.
     */
    endAfter?: number | undefined;
    /**
     * As for create. The default is the source's.
     */
    failOnLoss?: boolean | undefined;
    /**
     * Hears how much is stored, and then what the forks wait for.
     */
    onProgress?: ((text: string) => unknown) | undefined;
    /**
     * Cancels the call, which ends the forks.
     */
    signal?: AbortSignal | undefined;
};
/**
 * Another user than the class's needs a class with fullRoot.
 */
export type UserOption = {
    user?: string;
};
export type CreateOptions = ConnectOptions & {
    session?: string;
    mountRole?: string;
    mountId?: string;
    replacesSession?: string;
    delegation?: string;
} & Settings & WaitOptions;
export type NetworkOptions = {
    /**
     * The networks that a member joins, or its
     * aliases on each of them. The default is ["default"].
     */
    networks?: readonly string[] | Record<string, readonly string[]> | undefined;
    /**
     * Further names on all of its networks.
     */
    aliases?: readonly string[] | undefined;
};
export type MemberOptions = Omit<Settings & WaitOptions, "suspendAtEnd" | "signal"> & Pick<ConnectOptions, "sandbox" | "timeout"> & NetworkOptions;
export type GroupOptions = Pick<CreateOptions, "session" | "namespace" | "client" | "timeout" | "metadata" | "keepFor" | "endAfter"> & WaitOptions;
/**
 * session, sandbox and instance are what connect takes.
 */
export type SandboxInfo = {
    session: string;
    sandbox: string;
    instance: string;
    claim: string;
    state: "starting" | "running" | "suspended";
    metadata: Record<string, string>;
    createdAt: Date;
    keepUntil?: Date | undefined;
    endAt?: Date | undefined;
    /**
     * An older server leaves it out.
     */
    image?: string | undefined;
    /**
     * The limit in cores.
     */
    cpu?: number | undefined;
    /**
     * The limit in MiB.
     */
    memory?: number | undefined;
    /**
     * The limit in MiB.
     */
    disk?: number | undefined;
    /**
     * It is false if the sandbox was created with network: false.
     */
    network: boolean;
    /**
     * Its current list of hosts, unless it reaches all that its Connections allow.
     */
    hosts?: string[] | undefined;
};
/**
 * CPU is in cores, and the rest in bytes. A figure is missing if the sandbox cannot tell it,
 *   or has no such limit.
 */
export type Metrics = {
    time: Date;
    /**
     * The average of the last few seconds.
     */
    cpuUsed?: number | undefined;
    cpuLimit?: number | undefined;
    /**
     * It does not include memoryCached.
     */
    memoryUsed?: number | undefined;
    /**
     * The content of files.
     */
    memoryCached?: number | undefined;
    memoryLimit?: number | undefined;
    /**
     * The disk is the volume that holds the working folder.
     */
    diskUsed?: number | undefined;
    diskLimit?: number | undefined;
};
export type FileEvent = {
    name: string;
    type: "create" | "write" | "remove" | "rename" | "chmod";
};
/**
 * done is rejected if the watch ends for another reason than stop.
 */
export type Watch = {
    stop: () => void;
    done: Promise<void>;
};
export type Input = string | Uint8Array;
export type RunOptions = {
    cwd?: string | undefined;
    envs?: Record<string, string> | undefined;
    stdin?: Input | undefined;
    /**
     * Another user than the class's needs a class with fullRoot.
     */
    user?: string | undefined;
    /**
     * How much of the end of each stream the result keeps. The default is 1 MiB.
     */
    maxOutputBytes?: number | undefined;
    /**
     * After how many seconds the command is killed. 0 means never. The default is the class's.
     */
    timeout?: number | undefined;
    onStdout?: ((text: string) => unknown) | undefined;
    onStderr?: ((text: string) => unknown) | undefined;
    /**
     * Cancels the call, which kills the command.
     */
    signal?: AbortSignal | undefined;
};
/**
 * There is no timeout by default, and stdin: true keeps the input open for sendStdin.
 */
export type BackgroundOptions = Omit<RunOptions, "stdin"> & {
    background: true;
    stdin?: string | Uint8Array | boolean;
};
export type CommandResult = {
    stdout: string;
    stderr: string;
    exitCode: number;
    timedOut: boolean;
    /**
     * The beginning of stdout or stderr is missing: each holds at most the last maxOutputBytes.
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
    /**
     * A process that the command started still had the output open when the
     * command ended. What that process writes later is discarded.
     */
    outputMayBeMissing?: boolean | undefined;
};
/**
 * An event that ended all processes of a sandbox, and removed its files except for those in `kept`.
 */
export type Disruption = {
    reason: string;
    message: string;
    kept: string[];
    at: Date;
    /**
     * If the sandbox started from a snapshot, the lost files are back as they were then.
     */
    restoredTo?: Date | undefined;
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
    user?: string | undefined;
};
import * as processes from "./process.js";
export { CommandHandle, Pty } from "./process.js";
