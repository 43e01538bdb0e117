/// <reference lib="esnext.disposable" preserve="true" />
import { randomUUID } from "node:crypto";
import { Acquisition, discard, endAll } from "./acquire.js";
import { callSeconds, retry, slackSeconds, within } from "./attempts.js";
import { allHosts, amount, choicesOf, hostList, hostsIn, mib } from "./choices.js";
import { CodeContexts, runCode } from "./code.js";
import { Commands } from "./commands.js";
import { Ended, NotReady } from "./errors.js";
import { Files } from "./files.js";
import { fork } from "./fork.js";
import { Front } from "./front.js";
import * as gateway from "./gateway.js";
import { createGroup } from "./group.js";
import { checked, wrongOption } from "./options.js";
import * as proposals from "./proposals.js";
import { Pty } from "./pty.js";
import * as snapshots from "./snapshots.js";
import { transportOf } from "./transport.js";
import { checkProgress } from "./wait.js";

/** @import { Client } from "./client.js" */
/** @import { CodeOptions } from "./code.js" */
/**
 * @import { BuildOptions, ConnectOptions, CreateOptions, Disruption, ForkOptions, GroupOptions, MemberOptions, Metrics,
 *   Proposal, SandboxInfo, Snapshot, SnapshotOptions, Template, ToolResult } from "./typedefs.js"
 */

const connectOptions = "client sandbox namespace timeout instance port path transport";
const createOptions = "session mountRole mountId replacesSession delegation failOnLoss onProgress signal";
const settingOptions =
  "envs metadata keepFor endAfter suspendAtEnd image cpu memory disk sharedMemory volumes gpus network hosts snapshot";
const snapshotOptions = "keep timeout onProgress signal";
const forkOptions = "timeout keepFor endAfter failOnLoss onProgress signal";
// It is longer than the server's default limit, whose error says more.
const snapshotSeconds = 900;

/**
 * One sandbox, from create or connect. `await using` releases it. A sandbox that is suspended stays so instead, and one
 * with suspendAtEnd is suspended.
 */
export class Sandbox {
  #front;
  #killed = false;

  /** @private @param {Front} front @param {string} session */
  constructor(front, session) {
    this.#front = front;
    /** @readonly */
    this.session = session;
    /** The URL for a framework's own MCP client. It refuses calls once the sandbox has ended. @readonly */
    this.mcpUrl = gateway.mustExist(front.url);
    /** @readonly */
    this.commands = new Commands(front.url, this.#front);
    /** @readonly */
    this.files = new Files(front.url, this.#front);
    /** @readonly */
    this.pty = new Pty(this.#front);
    /** @readonly */
    this.codeContexts = new CodeContexts(this.#front);
  }

  /**
   * Gets the session's sandbox, or a new one, and waits until it is ready. The default session is a random one.
   * @param {string} runtime @param {CreateOptions} [options]
   */
  static async create(runtime, options = {}) {
    const given = checked(options, `${connectOptions} ${createOptions} ${settingOptions}`);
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
      "Omnia-Mount-Role": options.mountRole,
      "Omnia-Mount-Id": options.mountId,
      "Omnia-Replaces-Session": options.replacesSession,
      "X-Omnia-Delegation": options.delegation,
    });
    const hasChoices = Object.keys(choices).length > 0;
    const hasSettings =
      hasChoices || [envs, metadata, keepFor, endAfter, suspendAtEnd].some((value) => value !== undefined);
    const settings = { variables: envs, metadata, suspendAtEnd, ...choices };
    const acquisition = new Acquisition(front, { timeout, headers, onProgress, signal });
    try {
      await acquisition.create(
        hasSettings ? { settings, keepForSeconds: keepFor, endAfterSeconds: endAfter } : undefined,
      );
      if (failOnLoss) await acquisition.failOnLoss();
    } catch (error) {
      // Nobody else knows a random session, so nobody else could release it.
      if (session !== options.session)
        await discard(front, signal?.aborted || error instanceof NotReady).catch(() => {});
      throw error;
    }
    return new Sandbox(front, session);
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
    const sandboxOf = (/** @type {Front} */ front) => new Sandbox(front, session);
    return Object.fromEntries(ready.map(({ name, front }) => [name, sandboxOf(front)]));
  }

  /**
   * Gets the session's sandbox, and throws Ended if it has none.
   * @param {string} runtime @param {string} session @param {ConnectOptions} [options]
   */
  static async connect(runtime, session, options = {}) {
    const front = frontOf(runtime, session, checked(options, connectOptions));
    const found = new Front(gateway.mustExist(front.url), front.transport);
    await new Acquisition(found, { timeout: options.timeout }).create();
    front.files = found.files;
    return new Sandbox(front, session);
  }

  /**
   * Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count
   * as use.
   * @param {string} runtime
   * @param {{client?: Client, namespace?: string, metadata?: Record<string, string>,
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
   * @param {{metadata: Record<string, string>, client?: Client, namespace?: string}} options
   */
  static async killAll(runtime, options) {
    const { client, namespace, metadata } = checked(options ?? {}, "client namespace metadata");
    // JSON leaves out what is undefined, and the search would then find more.
    const values = typeof metadata === "object" ? Object.values(metadata ?? {}) : [];
    if (!values.length || values.some((value) => typeof value !== "string")) {
      throw wrongOption(
        "metadata",
        metadata,
        "at least one key, and a string for each, so that not every sandbox ends",
      );
    }
    const found = await Sandbox.list(runtime, { client, namespace, metadata });
    await endAll(
      found.map(({ session, sandbox, instance }) => {
        return frontOf(runtime, session, { client, namespace, sandbox, instance });
      }),
    );
    return found.length;
  }

  /**
   * Returns the runtime's snapshots, the newest first.
   * @param {string} runtime @param {{client?: Client, namespace?: string}} [options]
   * @returns {Promise<Snapshot[]>}
   */
  static async listSnapshots(runtime, options = {}) {
    return snapshots.search(frontOf(runtime, "any", checked(options, "client namespace")));
  }

  /**
   * Deletes a snapshot, and returns false if there was none. Sandboxes that started from it are unaffected.
   * @param {string} runtime @param {string | Snapshot} snapshot A string is a name or an ID.
   * @param {{client?: Client, namespace?: string}} [options]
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
   * @param {{client?: Client, namespace?: string, timeout?: number,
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
    return forks.map(({ front, session }) => new Sandbox(front, session));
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
   * Returns a link that opens a port of the sandbox in a browser, for expiresIn seconds: by default an hour, and at
   * most a day.
   * @param {number} port @param {{expiresIn?: number}} [options]
   * @returns {Promise<string>}
   */
  async getUrl(port, options = {}) {
    const { expiresIn } = checked(options, "expiresIn");
    return (await retry(() => this.#front.api("link", { port, expirationSeconds: expiresIn }))).url;
  }

  /**
   * Keeps the sandbox from being idle for this long, for example while a background process runs.
   * @param {number} seconds
   */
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
  }

  /**
   * Ends the sandbox's processes. The next command or file call resumes it. A class with snapshots keeps all files, and
   * any other those of its workspace. If the snapshot fails, this throws SnapshotFailed, and the sandbox keeps running.
   */
  async suspend() {
    this.#killed = false;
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
   * @param {string} tool @param {Record<string, unknown>} [args]
   * @param {{signal?: AbortSignal, timeout?: number}} [options]
   * @returns {Promise<ToolResult>}
   */
  async call(tool, args = {}, options = {}) {
    const { signal, timeout = callSeconds } = checked(options, "signal timeout");
    return within(timeout, (signal) => this.#front.callTool(tool, args, { signal }), signal);
  }

  /**
   * Returns the sandbox's most recent loss of processes or files, if it had one.
   * @returns {Promise<Disruption | undefined>}
   */
  async lastDisruption() {
    const { transport, url } = this.#front;
    const listed = await retry(() =>
      within(slackSeconds, (signal) => {
        return gateway.request(transport, gateway.mustExist(url), "tools/list", {}, { signal });
      }),
    );
    const last = listed._meta?.["sandbox.omnia/disruption"];
    const restored = last?.restoredTo && { restoredTo: new Date(last.restoredTo) };
    return (
      last && { reason: last.reason, message: last.message, kept: last.kept ?? [], at: new Date(last.at), ...restored }
    );
  }

  /**
   * Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it
   * ends for good.
   * @param {{now?: boolean}} [options]
   */
  async kill(options = {}) {
    const { now } = checked(options, "now");
    this.#killed = true;
    await retry(() => (now ? this.#front.api("end", {}) : gateway.release(this.#front)));
    this.#front.forgetToken();
  }

  async [Symbol.asyncDispose]() {
    if (this.#killed) return this.kill();
    const info = await retry(() => this.#front.api("info", {})).catch((error) => {
      if (error instanceof Ended) return {};
      throw error;
    });
    if (info.state !== "Suspended") await (info.suspendAtEnd ? this.suspend() : this.kill());
  }
}

/** @param {any} item @returns {SandboxInfo} */
function infoOf(item) {
  const [sandbox, instance] = item.handle.split("/");
  const hosts = hostsIn(item);
  return {
    session: item.sessionID,
    sandbox,
    instance,
    claim: item.claimName,
    state: item.state.toLowerCase(),
    metadata: item.metadata ?? {},
    createdAt: new Date(item.createdAt),
    ...(item.keepUntil && { keepUntil: new Date(item.keepUntil) }),
    ...(item.endAt && { endAt: new Date(item.endAt) }),
    ...(item.retainedUntil && { retainedUntil: new Date(item.retainedUntil) }),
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
