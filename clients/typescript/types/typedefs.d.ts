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
     * Variables for all commands. They are fixed when the sandbox is created, as
     * its metadata is.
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
     * Suspends the sandbox where it would otherwise end, so that only kill deletes it.
     * Its class must have snapshots or a workspace.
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
     * It chooses among the class's volumes, each as NAME[:PATH][:ro].
     */
    volumes?: readonly string[] | undefined;
    /**
     * A number of GPUs, if the class allows that.
     */
    gpus?: number | undefined;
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
     * All calls throw Lost after any restart, and not only the first after a loss of files.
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
     * Keeps a snapshot without a name, which otherwise expires if it is not used.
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
     * Keeps a template without a name, which otherwise expires if it is not used.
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
     * When a suspended sandbox is deleted with its files, unless it is resumed before.
     */
    retainedUntil?: Date | undefined;
    /**
     * The image that the sandbox runs.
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
     * Keeps only this much of the end of each stream, however long the output is.
     */
    maxOutputBytes?: number | undefined;
    /**
     * After how many seconds the command is killed. 0 means never. The default is 1800.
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
     * The beginning of stdout or stderr is missing: each holds at most the last
     * maxOutputBytes.
     */
    truncated: boolean;
    /**
     * A process was killed at the sandbox's memory limit while the command ran.
     */
    outOfMemory?: boolean | undefined;
    /**
     * What the sandbox has lost since the last call, or which hosts it was refused.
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
export type ProcessInfo = {
    pid: number;
    cmd: string;
    args: string[];
    cwd?: string;
};
