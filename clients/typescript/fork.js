// Forks a sandbox: one snapshot, and new sandboxes that start from it.
import { randomUUID } from "node:crypto";
import { Acquisition, discardAll } from "./acquire.js";
import { retry } from "./attempts.js";
import { wrongOption } from "./options.js";
import * as snapshots from "./snapshots.js";
import { checkProgress, together } from "./wait.js";

const maxForks = 100;
// The snapshot expires after this long if the program is killed before it can delete it.
const ttlSeconds = 3600;

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./typedefs.js").ForkOptions} ForkOptions */
/** @typedef {import("./typedefs.js").Snapshot} Snapshot */

/**
 * Returns the forks with their sessions. If one fails, it ends them all.
 * @param {Front} source @param {number} count @param {ForkOptions} options
 */
export async function fork(source, count, options) {
  const { failOnLoss = source.failOnLoss, onProgress, signal } = options;
  if (!Number.isInteger(count) || count < 1 || count > maxForks) {
    throw wrongOption("count", count, `a whole number from 1 to ${maxForks}`);
  }
  if (typeof failOnLoss !== "boolean") throw wrongOption("failOnLoss", failOnLoss, "true or false");
  checkProgress(onProgress);
  const snapshot = await new snapshots.Take(source, options).run({ ttlSeconds });
  const sessions = Array.from({ length: count }, () => randomUUID());
  const forks = sessions.map((session) => ({ session, front: source.inSession(session) }));
  const fronts = forks.map(({ front }) => front);
  try {
    const lifetime = await lifetimeOf(source, snapshot, options);
    await acquireAll(fronts, snapshot, lifetime, { ...options, failOnLoss });
    await snapshots.discard(source, snapshot.id); // The server keeps its archive while the forks need it.
    signal?.throwIfAborted();
  } catch (error) {
    await Promise.all([snapshots.discard(source, snapshot.id), discardAll(fronts)]);
    throw error;
  }
  return forks;
}

/**
 * The default is what the source had left at the snapshot. Both times are the server's, so our clock is unused.
 * @param {Front} source @param {Snapshot} snapshot @param {ForkOptions} options
 */
async function lifetimeOf(source, snapshot, { keepFor, endAfter, signal }) {
  /** @type {{keepUntil?: string, endAt?: string}} */
  const { keepUntil, endAt } = await retry(() => source.api("info", {}, { signal }), signal);
  const left = (/** @type {string} */ until) => Math.ceil((Date.parse(until) - snapshot.createdAt.getTime()) / 1000);
  return {
    keepForSeconds: keepFor ?? (keepUntil && left(keepUntil) > 0 ? left(keepUntil) : undefined),
    endAfterSeconds: endAfter ?? (endAt ? Math.max(left(endAt), 1) : undefined),
  };
}

/** @param {Front[]} fronts @param {Snapshot} snapshot @param {object} lifetime @param {ForkOptions} options */
function acquireAll(fronts, snapshot, lifetime, { timeout, failOnLoss, onProgress, signal }) {
  return together(
    fronts.map((front, index) => async (signal) => {
      const report = (/** @type {string} */ text) => onProgress?.(`fork ${index + 1} of ${fronts.length}: ${text}`);
      front.choices = { snapshot: snapshot.id };
      const acquisition = new Acquisition(front, { timeout, onProgress: report, signal });
      await acquisition.create({ settings: front.choices, fork: true, ...lifetime });
      if (failOnLoss) await acquisition.failOnLoss();
    }),
    signal,
  );
}
