/// <reference lib="esnext.disposable" preserve="true" />
// Run commands and work with files in Omnia sandboxes. `npm run types` generates the .d.ts files from the comments.
import { constants, isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";
import { Acquisition, discard, endAll } from "./acquire.js";
import { callSeconds, retry, slackSeconds, within } from "./attempts.js";
import { allHosts, amount, choicesOf, hostList, hostsIn, mib } from "./choices.js";
import { CodeContexts, runCode } from "./code.js";
import { NotReady, SandboxError } from "./errors.js";
import * as files from "./files.js";
import { fork } from "./fork.js";
import { Front } from "./front.js";
import * as gateway from "./gateway.js";
import { createGroup } from "./group.js";
import { checked, tolerated, warnOnce, wrongOption } from "./options.js";
import * as processes from "./process.js";
import { run } from "./run.js";
import * as proposals from "./proposals.js";
import * as snapshots from "./snapshots.js";
import * as transfer from "./transfer.js";
import { transportOf } from "./transport.js";
import { checkProgress } from "./wait.js";

export * from "./errors.js";
export { Client } from "./client.js";
export { CodeContexts } from "./code.js";
export { CommandHandle, Pty } from "./process.js";

/** @typedef {import("./client.js").ClientOptions} ClientOptions */
/** @typedef {import("./code.js").CodeOptions} CodeOptions */
/** @typedef {import("./code.js").Execution} Execution */
/** @typedef {import("./code.js").Result} Result */
/** @typedef {import("./process.js").ProcessInfo} ProcessInfo */

const maxReadBytes = 256 << 20;
const connectOptions = "client sandbox namespace timeout instance port path transport";
const createOptions = "session mountRole mountId replacesSession delegation failOnLoss onProgress signal";
const settingOptions =
  "envs metadata keepFor endAfter suspendAtEnd image cpu memory disk sharedMemory network hosts snapshot";
const snapshotOptions = "keep timeout onProgress signal";
const forkOptions = "timeout keepFor endAfter failOnLoss onProgress signal";
const runOptions = "cwd envs stdin timeout onStdout onStderr signal background user maxOutputBytes";
// It is longer than the server's default limit, whose error says more.
const snapshotSeconds = 900;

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
  #front;

  /** @private @param {Front} front @param {string} session @param {string} mcpUrl */
  constructor(front, session, mcpUrl) {
    this.#front = front;
    /** @readonly */
    this.session = session;
    /** The URL for a framework's own MCP client. @readonly */
    this.mcpUrl = mcpUrl;
    /** @readonly */
    this.commands = new Commands(front.url, this.#front);
    /** @readonly */
    this.files = new Files(front.url, this.#front);
    /** @readonly */
    this.pty = new processes.Pty(this.#front);
    /** @readonly @type {import("./code.js").CodeContexts} */
    this.codeContexts = new CodeContexts(this.#front);
  }

  /**
   * Gets the session's sandbox, or a new one, and waits until it is ready. The default session is a random one.
   * @param {string} runtime @param {CreateOptions} [options]
   */
  static async create(runtime, options = {}) {
    const given = tolerated("Sandbox.create", options, `${connectOptions} ${createOptions} ${settingOptions}`);
    const { envs, metadata, keepFor, endAfter, suspendAtEnd, timeout, failOnLoss = false, onProgress, signal } = given;
    const choices = choicesOf(given);
    if (given.snapshot !== undefined) choices.snapshot = snapshots.reference(given.snapshot);
    if (typeof failOnLoss !== "boolean") throw wrongOption("failOnLoss", failOnLoss, "true or false");
    checkProgress(onProgress);
    signal?.throwIfAborted();
    const session = options.session ?? randomUUID();
    const front = frontOf(runtime, session, options);
    front.choices = choices;
    const headers = gateway.withoutEmpty({
      "Omnia-Mount-Role": options.mountRole, "Omnia-Mount-Id": options.mountId,
      "Omnia-Replaces-Session": options.replacesSession, "X-Omnia-Delegation": options.delegation,
    });
    const hasChoices = Object.keys(choices).length > 0;
    const hasSettings = hasChoices || [envs, metadata, keepFor, endAfter, suspendAtEnd].some((value) => value !== undefined);
    const settings = { variables: envs, metadata, suspendAtEnd, ...choices };
    const acquisition = new Acquisition(front, { timeout, headers, onProgress, signal });
    try {
      await acquisition.create(hasSettings ? { settings, keepForSeconds: keepFor, endAfterSeconds: endAfter } : undefined);
      if (failOnLoss) await acquisition.failOnLoss();
    } catch (error) {
      // Nobody else knows a random session, so nobody else could release it.
      if (session !== options.session) await discard(front, signal?.aborted || error instanceof NotReady).catch(() => {});
      throw error;
    }
    // Once the sandbox has ended, a call to the plain URL would create one without these options.
    return new Sandbox(front, session, hasChoices || failOnLoss ? gateway.mustExist(front.url) : front.url);
  }

  /**
   * Gets the session's group, or a new one: up to 16 sandboxes that reach each other by name, and end together. With
   * failOnLoss, the loss of any member makes the calls to all throw Lost. The class must permit groups.
   * Each member takes the options of create, and the NetworkOptions.
   * @param {string} runtime @param {Record<string, MemberOptions>} members @param {GroupOptions} [options]
   * @returns {Promise<Record<string, Sandbox>>}
   */
  static async createGroup(runtime, members, options = {}) {
    const session = options.session ?? randomUUID();
    const ready = await createGroup(members, options, (instance, sandbox) => {
      return frontOf(runtime, session, { ...options, instance, sandbox });
    });
    const sandboxOf = (/** @type {Front} */ front) => new Sandbox(front, session, gateway.mustExist(front.url));
    return Object.fromEntries(ready.map(({ name, front }) => [name, sandboxOf(front)]));
  }

  /**
   * Gets the session's sandbox, and throws Ended if it has none.
   * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
   */
  static async connect(runtime, session, options = {}) {
    const front = frontOf(runtime, session, tolerated("Sandbox.connect", options, connectOptions));
    await new Acquisition(front, { timeout: options.timeout }).connect(gateway.mustExist(front.url));
    return new Sandbox(front, session, gateway.mustExist(front.url));
  }

  /**
   * Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count as use.
   * @param {string} runtime
   * @param {{client?: import("./client.js").Client, namespace?: string, metadata?: Record<string, string>,
   *   state?: SandboxInfo["state"]}} [options]
   * @returns {Promise<SandboxInfo[]>}
   */
  static async list(runtime, options = {}) {
    const { client, namespace, metadata, state } = checked(options, "client namespace metadata state");
    const front = frontOf(runtime, "any", { client, namespace });
    const query = { metadata, states: state && [state[0].toUpperCase() + state.slice(1)] };
    return (await front.pages("search", query)).map(infoOf);
  }

  /**
   * Ends the runtime's sandboxes that have all of this metadata, without grace, and returns their number. If one cannot
   * be ended, it ends the others and then throws the error.
   * @param {string} runtime
   * @param {{metadata: Record<string, string>, client?: import("./client.js").Client, namespace?: string}} options
   */
  static async killAll(runtime, options) {
    const { client, namespace, metadata } = checked(options ?? {}, "client namespace metadata");
    // JSON leaves out what is undefined, and the search would then find more.
    const values = typeof metadata === "object" ? Object.values(metadata ?? {}) : [];
    if (!values.length || values.some((value) => typeof value !== "string")) {
      throw wrongOption("metadata", metadata, "at least one key, and a string for each, so that not every sandbox ends");
    }
    const found = await Sandbox.list(runtime, { client, namespace, metadata });
    await endAll(found.map(({ session, sandbox, instance }) => {
      return frontOf(runtime, session, { client, namespace, sandbox, instance });
    }));
    return found.length;
  }

  /**
   * Returns the runtime's snapshots, the newest first.
   * @param {string} runtime @param {{client?: import("./client.js").Client, namespace?: string}} [options]
   * @returns {Promise<Snapshot[]>}
   */
  static async listSnapshots(runtime, options = {}) {
    return snapshots.search(frontOf(runtime, "any", checked(options, "client namespace")));
  }

  /**
   * Deletes a snapshot, and returns false if there was none. Sandboxes that started from it are unaffected.
   * @param {string} runtime @param {string | Snapshot} snapshot A string is a name or an ID.
   * @param {{client?: import("./client.js").Client, namespace?: string}} [options]
   */
  static async deleteSnapshot(runtime, snapshot, options = {}) {
    const front = frontOf(runtime, "any", checked(options, "client namespace"));
    return snapshots.remove(front, snapshots.reference(snapshot));
  }

  /**
   * Builds a template from the Dockerfile in a folder, or throws BuildFailed. Give the template's ID or name as the
   * snapshot of create. If the call ends early, the build goes on, and an equal call joins it.
   * @param {string} runtime @param {string} folder @param {BuildOptions} [options]
   * @returns {Promise<Template>}
   */
  static async build(runtime, folder, options = {}) {
    const { build } = await import("./build.js"); // It loads the package tar, which most programs do not need.
    return build(frontOf(runtime, "any", { client: options.client, namespace: options.namespace }), folder, options);
  }

  /**
   * Saves the sandbox's files, so that new sandboxes can start from them. Its processes are stopped meanwhile.
   * @param {string} [name] The snapshot replaces the runtime's earlier one of this name.
   * @param {SnapshotOptions} [options]
   * @returns {Promise<Snapshot>}
   */
  async snapshot(name, options = {}) {
    const { keep = false, timeout = snapshotSeconds, onProgress, signal } = checked(options, snapshotOptions);
    snapshots.checkName(name);
    if (typeof keep !== "boolean") throw wrongOption("keep", keep, "true or false");
    checkProgress(onProgress);
    return new snapshots.Take(this.#front, { timeout, onProgress, signal }).run({ name, keep });
  }

  /**
   * Submits the sandbox's changes to a project that requires approval, and returns undefined if nothing has changed.
   * Changes that were rejected or left out are proposed again only if the file has changed since, or with
   * includeDeclined. The end of a sandbox proposes its changes too.
   * @param {{includeDeclined?: boolean, timeout?: number, signal?: AbortSignal}} [options]
   * @returns {Promise<Proposal | undefined>}
   */
  async propose(options = {}) {
    return proposals.propose(this.#front, checked(options, "includeDeclined timeout signal"));
  }

  /**
   * Returns a proposal, or the one that has taken its place, once it is no longer Pending. It works after the sandbox
   * has ended, and does not keep it alive. After timeout seconds it throws NotReady.
   * @param {string} runtime @param {string | Proposal} proposal A string is an ID or a name.
   * @param {{client?: import("./client.js").Client, namespace?: string, timeout?: number,
   *   signal?: AbortSignal}} [options]
   * @returns {Promise<Proposal>}
   */
  static async waitForDecision(runtime, proposal, options = {}) {
    const { client, namespace, ...waiting } = checked(options, "client namespace timeout signal");
    return proposals.waitForDecision(frontOf(runtime, "any", { client, namespace }), proposal, waiting);
  }

  /**
   * Returns new sandboxes with this one's files and settings, each in a random session of its own. If one fails, it
   * ends the others and throws the error.
   * @param {number} [count] From 1 to 100. The default is 1.
   * @param {ForkOptions} [options]
   * @returns {Promise<Sandbox[]>}
   */
  async fork(count = 1, options = {}) {
    const forks = await fork(this.#front, count, checked(options, forkOptions));
    return forks.map(({ front, session }) => new Sandbox(front, session, gateway.mustExist(front.url)));
  }

  /** Describes the sandbox. It does not count as use. */
  async getInfo() {
    return infoOf(await retry(() => this.#front.api("info", {})));
  }

  /**
   * Returns the current use of CPU, memory and disk. It does not count as use, and resumes no sandbox.
   * @returns {Promise<Metrics>}
   */
  async metrics() {
    const sample = await retry(() => this.#front.api("metrics", {}));
    return { ...sample, time: new Date(sample.time) };
  }

  /**
   * Returns a link that opens a port of the sandbox in a browser, for expiresIn seconds: by default an hour, and at most a day.
   * @param {number} port @param {{expiresIn?: number}} [options]
   * @returns {Promise<string>}
   */
  async getUrl(port, options = {}) {
    const { expiresIn } = checked(options, "expiresIn");
    return (await retry(() => this.#front.api("link", { port, expirationSeconds: expiresIn }))).url;
  }

  /** Keeps the sandbox from being idle for this long, for example while a background process runs. @param {number} seconds */
  async keepFor(seconds) {
    await retry(() => this.#front.api("lifetime", { keepForSeconds: seconds }));
  }

  /** Ends the sandbox after this long, even if it is in use. A later call replaces the time. @param {number} seconds */
  async endAfter(seconds) {
    await retry(() => this.#front.api("lifetime", { endAfterSeconds: seconds }));
  }

  /**
   * Limits the sandbox to these hosts of its Connections. An empty array allows nothing, and null all that the
   * Connections allow. It resolves once connections to other hosts have been closed. If it throws, the sandbox may have
   * either list.
   * @param {readonly string[] | null} hosts
   */
  async setHosts(hosts) {
    const front = this.#front;
    const list = hostList(hosts === null ? [allHosts] : hosts);
    const { claimUID } = await retry(() => front.api("hosts", list));
    front.hosts = { claimUID, ...list };
    Object.assign(this, { mcpUrl: gateway.mustExist(front.url) }); // It is read-only for programs.
  }

  /**
   * Ends the sandbox's processes. The next command or file call resumes it. A class with snapshots keeps all files, and
   * any other those of its workspace. If the snapshot fails, this throws SnapshotFailed, and the sandbox keeps running.
   */
  async suspend() {
    let answer;
    do answer = await retry(() => this.#front.api("suspend", {}));
    while (answer.suspending);
    this.#front.forgetToken();
  }

  /** Runs code, once. Its variables stay for later code. @param {string} code @param {CodeOptions} [options] */
  runCode(code, options = {}) {
    return runCode(this.#front, code, options);
  }

  /** Returns the headers that an MCP client must send to mcpUrl. They hold the current token, which expires. */
  mcpHeaders() {
    return this.#front.transport.settings.authHeaders();
  }

  /**
   * Calls any tool, once. It throws Interrupted after timeout seconds, by default a little over an hour.
   * @param {string} tool @param {Record<string, unknown>} [args] @param {{signal?: AbortSignal, timeout?: number}} [options]
   */
  async call(tool, args = {}, options = {}) {
    const { signal, timeout = callSeconds } = tolerated("sandbox.call", options, "signal timeout");
    return within(timeout, (signal) => this.#front.callTool(tool, args, { signal }), signal);
  }

  /**
   * Returns the sandbox's most recent loss of processes or files, if it had one.
   * @returns {Promise<Disruption | undefined>}
   */
  async lastDisruption() {
    const { transport, url } = this.#front;
    const listed = await retry(() => within(slackSeconds, (signal) => {
      return gateway.request(transport, gateway.mustExist(url), "tools/list", {}, { signal });
    }));
    const last = listed._meta?.["sandbox.omnia/disruption"];
    const restored = last?.restoredTo && { restoredTo: new Date(last.restoredTo) };
    return last && { reason: last.reason, message: last.message, kept: last.kept ?? [], at: new Date(last.at), ...restored };
  }

  /**
   * Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it ends for good.
   * @param {{now?: boolean}} [options]
   */
  async kill(options = {}) {
    const { now } = tolerated("sandbox.kill", options, "now");
    await retry(() => (now ? this.#front.api("end", {}) : gateway.release(this.#front)));
    this.#front.forgetToken();
  }

  [Symbol.asyncDispose]() {
    return this.kill();
  }
}

/** The commands of a sandbox. */
export class Commands {
  /** @type {Front} */
  #front;

  /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
  constructor(url, front = new Front(url)) {
    this.#front = front;
  }

  /** Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the sandbox still has. @param {number} pid */
  connect(pid) {
    return retry(() => processes.connect(this.#front, pid));
  }

  /** Returns the background processes that run. */
  list() {
    return retry(() => processes.list(this.#front));
  }

  /** Kills a background process with its descendants, and returns false if all have ended. @param {number} pid */
  kill(pid) {
    return new processes.CommandHandle(this.#front, pid).kill();
  }

  /**
   * Starts a command in the background, once.
   * @overload
   * @param {string | readonly string[]} cmd @param {BackgroundOptions} options @returns {Promise<processes.CommandHandle>}
   */
  /**
   * Runs a string with the class's shell, or an array without a shell, once. Neither an exit code nor the timeout throws an error.
   * @overload
   * @param {string | readonly string[]} cmd @param {RunOptions & {background?: false}} [options] @returns {Promise<CommandResult>}
   */
  /**
   * @param {string | readonly string[]} cmd @param {BackgroundOptions | RunOptions & {background?: false}} [options]
   * @returns {Promise<CommandResult | processes.CommandHandle>}
   */
  async run(cmd, options = {}) {
    const given = tolerated("commands.run", options, runOptions);
    const { background, stdin, cwd, envs, timeout, onStdout, onStderr, signal, user, maxOutputBytes } = given;
    const rest = { cwd, envs, timeout, onStdout, onStderr, signal, user, maxOutputBytes };
    if (maxOutputBytes !== undefined) checkOutputLimit(maxOutputBytes);
    if (background) return processes.run(this.#front, cmd, { ...rest, stdin });
    if (stdin === true) throw new TypeError("stdin: true needs background: true: otherwise give the input as a string");
    return run(this.#front, cmd, { ...rest, stdin: stdin || undefined });
  }
}

/**
 * @typedef {object} ReadLimits
 * @property {number} [maxBytes] The size of the largest file that is read. The default is 256 MiB.
 * @property {number} [timeout] After how many seconds the read fails. The default is 600.
 * @property {string} [user]
 */

/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
  /** @type {Front} */
  #front;

  /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
  constructor(url, front = new Front(url)) {
    this.#front = front;
  }

  /**
   * Reads a whole file as UTF-8 text.
   * @overload
   * @param {string} path @param {{format?: "text"} & ReadLimits} [options] @returns {Promise<string>}
   */
  /**
   * Reads a whole file as bytes.
   * @overload
   * @param {string} path @param {{format: "bytes"} & ReadLimits} options @returns {Promise<Uint8Array>}
   */
  /**
   * Yields the pieces of a file, without a timeout.
   * @overload
   * @param {string} path @param {{format: "stream", maxBytes?: number} & UserOption} options @returns {Promise<AsyncIterable<Uint8Array>>}
   */
  /**
   * @param {string} path @param {{format?: "text" | "bytes" | "stream"} & ReadLimits} [options]
   * @returns {Promise<string | Uint8Array | AsyncIterable<Uint8Array>>}
   */
  async read(path, options = {}) {
    const given = tolerated("files.read", options, "format maxBytes timeout user");
    const front = this.#front.asUser(given.user);
    const { format = "text", maxBytes = maxReadBytes, timeout } = given;
    if (format === "stream") return transfer.read(front, path, maxBytes);
    if (format !== "text" && format !== "bytes") warnOnce(`files.read: format is "${format}": give "text", "bytes" or "stream"`);
    const data = await files.read(front, path, maxBytes, timeout);
    if (format === "bytes") return data;
    if (!isUtf8(data)) throw new SandboxError(`${path} is not UTF-8 text: read it with { format: "bytes" }`, "NotText");
    return data.toString();
  }

  /**
   * Replaces a file by text, bytes or a stream, and makes missing folders. A write that breaks off leaves the old file.
   * @param {string} path @param {string | Uint8Array | AsyncIterable<Uint8Array | string>} data @param {UserOption} [options]
   */
  async write(path, data, options = {}) {
    const front = this.#frontFor("files.write", options);
    if (typeof data === "object" && Symbol.asyncIterator in data) return transfer.write(front, { path }, data);
    await files.write(front, path, Buffer.from(data));
  }

  /**
   * Copies a local file to a path, or what is in a local folder into a folder.
   * Modes, modification times and symbolic links are kept.
   * @param {string} local @param {string} path @param {{signal?: AbortSignal} & UserOption} [options]
   */
  async upload(local, path, options = {}) {
    const { signal, user } = checked(options, "signal user");
    await transfer.upload(this.#front.asUser(user), local, path, signal);
  }

  /**
   * Copies a file to a local path, or what is in a folder into a local folder: by default at most 4 GiB and 200,000 entries.
   * @param {string} path @param {string} local @param {{maxBytes?: number, maxEntries?: number, signal?: AbortSignal} & UserOption} [options]
   * @returns {Promise<string[]>} What it left out: links that lead outside, and entries that this system cannot create.
   */
  async download(path, local, options = {}) {
    const { maxBytes = 4 * 2 ** 30, maxEntries = 200_000, signal, user } = checked(options, "maxBytes maxEntries signal user");
    return transfer.download(this.#front.asUser(user), path, local, { maxBytes, maxEntries, signal });
  }

  /** Describes a file, a folder or a link, with its absolute path. @param {string} path @param {UserOption} [options] */
  async getInfo(path, options = {}) {
    return retry(() => transfer.describe(this.#frontFor("files.getInfo", options), "Stat", { path }));
  }

  /** Makes a folder with its missing parents, and returns false if it exists. @param {string} path @param {UserOption} [options] */
  async makeDir(path, options = {}) {
    return transfer.makeDir(this.#frontFor("files.makeDir", options), path);
  }

  /** Moves a file or a folder, also to another volume. @param {string} oldPath @param {string} newPath @param {UserOption} [options] */
  async rename(oldPath, newPath, options = {}) {
    return transfer.describe(this.#frontFor("files.rename", options), "Move", { source: oldPath, destination: newPath });
  }

  /**
   * Watches a folder from now on. An event's name is relative to it.
   * @param {string} path @param {(event: FileEvent) => unknown} onEvent @param {{recursive?: boolean} & UserOption} [options]
   */
  async watchDir(path, onEvent, options = {}) {
    const { recursive, user } = checked(options, "recursive user");
    return transfer.watch(this.#front.asUser(user), path, recursive, onEvent);
  }

  /**
   * Lists a folder, up to 8 levels deep.
   * @param {string} [path] @param {{depth?: number} & UserOption} [options]
   * @returns {Promise<Entry[]>}
   */
  async list(path = ".", options = {}) {
    const { depth, user } = tolerated("files.list", options, "depth user");
    return files.list(this.#front.asUser(user), { path, depth });
  }

  /** Says whether a file or folder exists. It follows symbolic links. @param {string} path @param {UserOption} [options] */
  async exists(path, options = {}) {
    return files.exists(this.#frontFor("files.exists", options), path);
  }

  /**
   * Removes a file or an empty folder. With recursive, it removes a folder and its content.
   * @param {string} path @param {{recursive?: boolean} & UserOption} [options]
   */
  async remove(path, options = {}) {
    const { recursive, user } = tolerated("files.remove", options, "recursive user");
    await files.remove(this.#front.asUser(user), { path, recursive });
  }

  /** For the methods whose only option is the user. @param {string} call @param {UserOption} options */
  #frontFor(call, options) {
    return this.#front.asUser(tolerated(call, options, "user").user);
  }
}

/** The result holds strings, and their length is limited. @param {number} bytes */
function checkOutputLimit(bytes) {
  if (Number.isInteger(bytes) && bytes >= 1 && bytes <= constants.MAX_STRING_LENGTH) return;
  throw wrongOption("maxOutputBytes", bytes, `a whole number from 1 to ${constants.MAX_STRING_LENGTH}`);
}

/** @param {any} item @returns {SandboxInfo} */
function infoOf(item) {
  const [sandbox, instance] = item.handle.split("/");
  const hosts = hostsIn(item);
  return {
    session: item.sessionID, sandbox, instance, claim: item.claimName, state: item.state.toLowerCase(), metadata: item.metadata ?? {},
    createdAt: new Date(item.createdAt), ...(item.keepUntil && { keepUntil: new Date(item.keepUntil) }), ...(item.endAt && { endAt: new Date(item.endAt) }),
    ...(item.image && { image: item.image }),
    ...(item.cpu && { cpu: amount(item.cpu) }),
    ...(item.memory && { memory: Math.floor(amount(item.memory) / mib) }),
    ...(item.disk && { disk: Math.floor(amount(item.disk) / mib) }),
    network: !item.settings?.noNetwork,
    ...(!hosts.includes(allHosts) && { hosts }),
  };
}

/** @param {string} runtime @param {string} session @param {ConnectOptions} options */
function frontOf(runtime, session, options) {
  const transport = transportOf(options.client);
  return new Front(transport.settings.sandboxUrl(runtime, session, options), transport);
}
