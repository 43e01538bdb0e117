// The options and results that the package exports.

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
 * @property {Record<string, string>} [envs] Variables for all commands. They are fixed when the sandbox is created, as
 *   its metadata is.
 * @property {Record<string, string>} [metadata] What list finds the sandbox by.
 * @property {number} [keepFor] As the method of this name.
 * @property {number} [endAfter] As the method of this name.
 * @property {boolean} [suspendAtEnd] Suspends the sandbox where it would otherwise end, so that only kill deletes it.
 *   Its class must have snapshots or a workspace.
 * @property {string} [image] It replaces the class's image, if the class allows that. So do cpu, memory and disk.
 * @property {number | string} [cpu] A number of cores, or a quantity such as "500m".
 * @property {number | string} [memory] A number of MiB, or a quantity such as "2Gi".
 * @property {number | string} [disk] A number of MiB, or a quantity such as "10Gi".
 * @property {number | string} [sharedMemory] The size of /dev/shm, given like memory. It needs a class with fullRoot.
 * @property {readonly string[]} [volumes] It chooses among the class's volumes, each as NAME[:PATH][:ro].
 * @property {number} [gpus] A number of GPUs, if the class allows that.
 * @property {boolean} [network] false gives up the network of the class.
 * @property {readonly string[]} [hosts] It limits the sandbox to these hosts from the start, as setHosts does later.
 * @property {string | Snapshot} [snapshot] The sandbox starts with its files and image. A string is a name or an ID.
 */

/**
 * @typedef {object} WaitOptions
 * @property {boolean} [failOnLoss] All calls throw Lost after any restart, and not only the first after a loss of files.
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
 * @property {boolean} [keep] Keeps a snapshot without a name, which otherwise expires if it is not used.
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
 * @property {boolean} [keep] Keeps a template without a name, which otherwise expires if it is not used.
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

/**
 * @typedef {ConnectOptions & {session?: string, mountRole?: string, mountId?: string, replacesSession?: string,
 *   delegation?: string} & Settings & WaitOptions} CreateOptions
 */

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
 * @property {Date} [retainedUntil] When a suspended sandbox is deleted with its files, unless it is resumed before.
 * @property {string} [image] The image that the sandbox runs.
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

/**
 * @typedef {{stop: () => void, done: Promise<void>}} Watch
 * done is rejected if the watch ends for another reason than stop.
 */

/** @typedef {string | Uint8Array} Input */

/**
 * @typedef {object} RunOptions
 * @property {string} [cwd]
 * @property {Record<string, string>} [envs]
 * @property {Input} [stdin]
 * @property {string} [user] Another user than the class's needs a class with fullRoot.
 * @property {number} [maxOutputBytes] Keeps only this much of the end of each stream, however long the output is.
 * @property {number} [timeout] After how many seconds the command is killed. 0 means never. The default is 1800.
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
 * @property {boolean} truncated The beginning of stdout or stderr is missing: each holds at most the last
 *   maxOutputBytes.
 * @property {boolean} [outOfMemory] A process was killed at the sandbox's memory limit while the command ran.
 * @property {string} [notice] What the sandbox has lost since the last call, or which hosts it was refused.
 * @property {boolean} [outputMayBeMissing] A process that the command started still had the output open when the
 *   command ended. What that process writes later is discarded.
 */

/**
 * @typedef {object} Disruption
 * An event that ended all processes of a sandbox, and removed its files except for those in `kept`.
 * @property {string} reason
 * @property {string} message
 * @property {string[]} kept
 * @property {Date} at
 * @property {Date} [restoredTo] If the sandbox started from a snapshot, the lost files are back as they were then.
 */

/**
 * @typedef {{path: string, type: "file" | "directory" | "symlink" | "other", size: number, mode: string,
 *   modified: Date, note?: string}} Entry
 */

/**
 * @typedef {{content: {type: string, text?: string, [field: string]: unknown}[], structuredContent?: any,
 *   _meta?: Record<string, any>}} ToolResult
 */

/**
 * @typedef {object} ReadLimits
 * @property {number} [maxBytes] The size of the largest file that is read. The default is 256 MiB.
 * @property {number} [timeout] After how many seconds the read fails. The default is 600.
 * @property {string} [user]
 */

/** @typedef {{pid: number, cmd: string, args: string[], cwd?: string}} ProcessInfo */

export {};
