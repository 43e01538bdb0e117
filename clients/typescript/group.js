// Creates a group: one acquire for each member, all with the same description of the group.
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Acquisition, discardAll, pollSeconds } from "./acquire.js";
import { retry, within } from "./attempts.js";
import { choicesOf } from "./choices.js";
import { Ended } from "./errors.js";
import { checked, wrongOption } from "./options.js";
import { reference } from "./snapshots.js";
import { checkProgress, together } from "./wait.js";

const maxMembers = 16;
const sharedOptions = "metadata timeout onProgress keepFor endAfter failOnLoss";
// The options of create that a class with groups can honour, and the two that only a member has.
const memberOptions =
  "image snapshot cpu memory disk sharedMemory volumes gpus network hosts envs sandbox networks aliases";

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./typedefs.js").MemberOptions} MemberOptions */
/** @typedef {MemberOptions & {name: string, front: Front}} Member */

/**
 * Returns the members once all are ready.
 * @param {Record<string, MemberOptions>} asked @param {import("./typedefs.js").GroupOptions} common
 * @param {(instance: string, sandbox?: string) => Front} frontOf
 */
export async function createGroup(asked, common, frontOf) {
  checked(common, `session namespace client signal ${sharedOptions}`);
  const group = describe(asked);
  const members = Object.entries(asked).map(([name, own]) => {
    const front = frontOf(name, own.sandbox);
    front.choices = { group, ...choicesOf(own) };
    if (own.snapshot !== undefined) front.choices.snapshot = reference(own.snapshot);
    const failOnLoss = own.failOnLoss ?? common.failOnLoss ?? false;
    if (typeof failOnLoss !== "boolean") throw wrongOption("failOnLoss", failOnLoss, "true or false");
    checkProgress(own.onProgress ?? common.onProgress);
    return { ...common, ...own, metadata: { ...common.metadata, ...own.metadata }, failOnLoss, name, front };
  });
  const fronts = members.map(({ front }) => front);
  const isNew = !common.session || !(await mayExist(fronts, common.signal));
  try {
    await acquireAll(members, common.signal);
  } catch (error) {
    // It could still be admitted, and would hold its capacity until the idle timeout.
    if (isNew) await discardAll(fronts);
    throw error;
  }
  for (const { front } of members) {
    const others = members.filter((other) => front.failOnLoss && other.front !== front);
    front.others = others.map((other) => [other.name, other.front]);
  }
  return members;
}

/** Checks the members' options, and returns the API's SandboxGroup. @param {Record<string, MemberOptions>} asked */
function describe(asked) {
  const names = isRecord(asked) ? Object.keys(asked).sort() : [];
  if (!names.length || names.length > maxMembers || !Object.values(asked).every(isRecord)) {
    throw wrongOption("members", asked, `1 to ${maxMembers} names, each with an object of options`);
  }
  return { members: names.map((name) => ({ name, networks: networksOf(asked[name]) })) };
}

/** @param {MemberOptions} options */
function networksOf(options) {
  const { networks = ["default"], aliases = [] } = checked(options, `${memberOptions} ${sharedOptions}`);
  const everywhere = namesOf("aliases", aliases);
  if (!isRecord(networks)) return namesOf("networks", networks).map((name) => ({ name, aliases: everywhere }));
  const names = Object.keys(networks).sort();
  return names.map((name) => ({ name, aliases: [...everywhere, ...namesOf("networks", networks[name])] }));
}

/** @param {unknown} value @returns {value is Record<string, unknown>} */
function isRecord(value) {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** @param {string} option @param {unknown} names */
function namesOf(option, names) {
  if (Array.isArray(names) && names.every((name) => typeof name === "string")) return [...names].sort();
  throw wrongOption(option, names, "an array of names");
}

/**
 * Returns false only if the gateway confirms that no member exists. acquireAll reports any other error, and an abort.
 * @param {Front[]} fronts @param {AbortSignal} [signal]
 */
async function mayExist(fronts, signal) {
  const answers = await within(
    pollSeconds,
    (signal) => {
      setMaxListeners(0, signal);
      return Promise.allSettled(fronts.map((front) => retry(() => front.api("info", {}, { signal }), signal)));
    },
    signal,
  );
  return !answers.every((answer) => answer.status === "rejected" && answer.reason instanceof Ended);
}

/** @param {Member[]} members @param {AbortSignal} [signal] */
async function acquireAll(members, signal) {
  const ascending = (/** @type {"keepFor" | "endAfter"} */ option) => {
    return members.flatMap((member) => member[option] ?? []).sort((a, b) => a - b);
  };
  const lifetime = { keepForSeconds: ascending("keepFor").pop(), endAfterSeconds: ascending("endAfter").shift() };
  const failOnLoss = members.some((member) => member.failOnLoss);
  const settled = new AbortController();
  setMaxListeners(0, settled.signal);
  let starting = members.length;

  await together(
    members.map(({ name, front, timeout, onProgress, envs, metadata }) => async (signal) => {
      const report = (/** @type {string} */ text) => onProgress?.(`${name}: ${text}`);
      const acquisition = new Acquisition(front, { timeout, onProgress: report, signal });
      try {
        await acquisition.create({ settings: { variables: envs, metadata, ...front.choices }, ...lifetime });
        if (failOnLoss) await acquisition.failOnLoss();
      } finally {
        if (--starting === 0) settled.abort();
      }
      await keepAlive(front, lifetime, settled.signal);
    }),
    signal,
  );
}

/**
 * Returns when the signal aborts. If the member ends before, it throws Ended, because the others would wait in vain.
 * @param {Front} front @param {{endAfterSeconds?: number}} lifetime @param {AbortSignal} signal
 */
async function keepAlive(front, lifetime, signal) {
  const interval = Math.min(pollSeconds, (lifetime.endAfterSeconds || pollSeconds) / 2);
  while (!signal.aborted) {
    try {
      await sleep(interval * 1000, undefined, { signal });
      await within(pollSeconds, (limited) => front.acquire(lifetime, limited));
    } catch (error) {
      if (error instanceof Ended) throw error;
    }
  }
}
