// Takes, lists and deletes snapshots.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { cleanupSeconds } from "./acquire.js";
import { retry, within } from "./attempts.js";
import { mib } from "./choices.js";
import { NotReady, SandboxError, SnapshotFailed } from "./errors.js";
import { wrongOption } from "./options.js";
import { inFlightSeconds, isPassing, Wait } from "./wait.js";

const idPattern = /^snap-[a-z2-7]{20}$/;
const namePattern = /^[A-Za-z0-9][\w.:-]{0,127}$/;
// How long the gateway holds a request before it reports the progress.
const pollSeconds = 2;

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./typedefs.js").Snapshot} Snapshot */
/**
 * @typedef {object} Info A snapshot as the API describes it.
 * @property {string} id
 * @property {string} [name]
 * @property {"Pending" | "Running" | "Ready" | "Failed"} phase
 * @property {string} [reason]
 * @property {string} [message]
 * @property {{sessionID: string}} origin
 * @property {string} image
 * @property {number} bytes
 * @property {string} createdAt
 * @property {string} [expiresAt]
 */

/** @param {Info} info @returns {Snapshot} */
function snapshotOf({ id, name, bytes, origin, image, createdAt, expiresAt }) {
  return {
    id,
    size: bytes,
    session: origin.sessionID,
    image,
    createdAt: new Date(createdAt),
    ...(name && { name }),
    ...(expiresAt && { expiresAt: new Date(expiresAt) }),
  };
}

/** @param {unknown} name */
export function checkName(name) {
  if (name === undefined || (typeof name === "string" && namePattern.test(name) && !idPattern.test(name))) return;
  const remedy = 'at most 128 letters, digits, "_", ".", ":" and "-", beginning with a letter or digit, and not an ID';
  throw wrongOption("name", name, remedy);
}

/**
 * Returns a name or an ID. A Snapshot stands for its ID, because its name may have moved.
 * @param {string | Snapshot} snapshot
 */
export function reference(snapshot) {
  const text = typeof snapshot === "string" ? snapshot : snapshot?.id;
  if (typeof text === "string" && namePattern.test(text)) return text;
  throw wrongOption("snapshot", snapshot, "a Snapshot, or the name or ID of one");
}

/** @param {Front} front */
export async function search(front) {
  return (await front.pages("snapshots", {})).map(snapshotOf);
}

/** @param {Front} front @param {string} snapshot @param {AbortSignal} [signal] @returns {Promise<boolean>} */
export async function remove(front, snapshot, signal) {
  return (await retry(() => front.api("delete-snapshot", { snapshot }, { signal }), signal)).deleted;
}

/** Tries to delete a snapshot that nobody will use. @param {Front} front @param {string} id */
export async function discard(front, id) {
  await within(cleanupSeconds, (signal) => remove(front, id, signal)).catch(() => {});
}

/** One caller's wait for a new snapshot. All its requests have one ID, so repeating one takes no second snapshot. */
export class Take {
  #front;
  #wait;
  #requestId = randomUUID();
  #sent = false;
  /** @type {Info | undefined} */
  #latest;

  /** @param {Front} front @param {import("./wait.js").Options} options */
  constructor(front, options) {
    this.#front = front;
    this.#wait = new Wait("snapshot", options);
  }

  /**
   * Returns the snapshot once it is Ready. If it fails or is cancelled, it deletes the snapshot.
   * @param {{name?: string, keep?: boolean, ttlSeconds?: number}} options
   */
  async run(options) {
    let info;
    try {
      info = await this.#wait.repeat((signal) => this.#poll(options, signal));
    } catch (error) {
      const refused = error instanceof SandboxError && !isPassing(error);
      if (this.#latest || (this.#sent && !refused)) await this.#abandon();
      throw error;
    }
    if (info.phase === "Ready" && info.message) process.emitWarning(`The snapshot is incomplete. ${info.message}`);
    if (info.phase !== "Failed") return snapshotOf(info);
    await discard(this.#front, info.id);
    const reason = info.reason ?? "Unknown";
    throw new SnapshotFailed(`the snapshot has failed: ${info.message ?? reason}`, reason);
  }

  /** @param {object} options @param {AbortSignal} signal */
  async #poll(options, signal) {
    // Once the server has the request, it notices a loss itself.
    if (!this.#latest) await this.#front.checkUnchanged(signal, { resume: false });
    this.#sent = true;
    const send = (/** @type {number} */ waitSeconds, /** @type {AbortSignal} */ signal) => {
      return this.#request({ ...options, waitSeconds }, signal);
    };
    const info = await this.#wait.poll(pollSeconds, send, signal).catch((error) => {
      throw error?.reason === "NotBound" ? new NotReady(error.message, "NotReady") : error;
    });
    this.#latest = info;
    if (info.phase !== "Pending" && info.phase !== "Running") return info;
    throw new NotReady(`${info.reason ?? info.phase}: ${progressOf(info)}`, "NotReady");
  }

  /** @param {object} body @param {AbortSignal} signal @returns {Promise<Info>} */
  #request(body, signal) {
    return this.#front.api("snapshot", { requestID: this.#requestId, ...body }, { signal });
  }

  async #abandon() {
    // It has no name, so that it replaces nothing if it is the first request to arrive.
    const asking = within(cleanupSeconds, (signal) => this.#request({ waitSeconds: 0 }, signal));
    // Without a new answer, a snapshot with a name may be Ready by now.
    const latest = await asking.catch(() => (this.#latest?.name ? undefined : this.#latest));
    if (!latest) return;
    // It has already replaced the earlier snapshot of its name, and the caller must not lose both.
    if (latest.phase === "Ready" && latest.name) return;
    await discard(this.#front, latest.id);
    await sleep(inFlightSeconds * 1000); // A request that was broken off may yet create it again.
    await discard(this.#front, latest.id);
  }
}

/** @param {Info} info */
function progressOf({ bytes, message }) {
  if (bytes) return `${(bytes / mib).toFixed(1)} MiB stored`;
  return message ?? "nothing is stored yet";
}
