// Proposes a sandbox's changes to its project, and waits for the decision.
import { NotReady, SandboxError } from "./errors.js";
import { wrongOption } from "./options.js";
import { Wait } from "./wait.js";

// It is as long as the pod that stores a proposal may run.
const proposeSeconds = 900;
const pollSeconds = 2;

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./typedefs.js").Proposal} Proposal */
/**
 * @typedef {object} Status A ProjectVersion as the API describes it.
 * @property {string} version
 * @property {"Waiting" | "Running" | "Completed" | "Refused" | "Failed"} phase
 * @property {string} reason
 * @property {string} message
 * @property {number} [added]
 * @property {number} [changed]
 * @property {number} [removed]
 * @property {number} [conflicts]
 * @property {{series: string, state: Proposal["state"], expiresAt: string, decidedBy?: string, reason?: string,
 *   leftOut?: string[]}} [proposal]
 */

/** @param {Status} status @returns {Proposal | undefined} */
function proposalOf(status) {
  if (status.phase !== "Completed") {
    throw new SandboxError(`the changes were not proposed: ${status.message}`, status.reason);
  }
  if (!status.proposal) return undefined;
  const { version, added = 0, changed = 0, removed = 0, conflicts = 0 } = status;
  const { series, state, expiresAt, decidedBy, reason, leftOut = [] } = status.proposal;
  return {
    id: series,
    name: version,
    state,
    added,
    changed,
    removed,
    conflicts,
    leftOut,
    expiresAt: new Date(expiresAt),
    ...(decidedBy && { decidedBy }),
    ...(reason && { reason }),
  };
}

/**
 * @param {Front} front @param {Wait} wait @param {string} action @param {object} body @param {AbortSignal} signal
 * @returns {Promise<Status>}
 */
function call(front, wait, action, body, signal) {
  return wait.poll(pollSeconds, (_, signal) => front.api(action, body, { signal }), signal);
}

/** @param {Front} front @param {Wait} wait @param {string} version @param {{untilDecided: boolean}} options */
function follow(front, wait, version, { untilDecided }) {
  return wait.repeat(async (signal) => {
    const status = await call(front, wait, "outcome", { version }, signal);
    if (status.phase === "Waiting" || status.phase === "Running") throw new NotReady(status.message, "NotReady");
    const proposal = proposalOf(status);
    if (untilDecided && proposal?.state === "Pending") {
      throw new NotReady(`proposal ${proposal.name} is waiting for approval`, "NotReady");
    }
    return proposal;
  });
}

/** @param {Front} front @param {{includeDeclined?: boolean, timeout?: number, signal?: AbortSignal}} options */
export async function propose(front, { includeDeclined = false, timeout = proposeSeconds, signal }) {
  if (typeof includeDeclined !== "boolean") throw wrongOption("includeDeclined", includeDeclined, "true or false");
  const wait = new Wait("proposal", { timeout, signal });
  const started = await wait.repeat((signal) => call(front, wait, "propose", { includeDeclined }, signal));
  return follow(front, wait, started.version, { untilDecided: false });
}

/**
 * @param {Front} front @param {string | Proposal} proposal
 * @param {{timeout?: number, signal?: AbortSignal}} options
 */
export async function waitForDecision(front, proposal, { timeout = Infinity, signal }) {
  const version = typeof proposal === "string" ? proposal : proposal?.id;
  if (!version || typeof version !== "string") {
    throw wrongOption("proposal", proposal, "a Proposal, or the ID or name of one");
  }
  const decided = await follow(front, new Wait("decision", { timeout, signal }), version, { untilDecided: true });
  if (decided) return decided;
  throw new SandboxError(`${version} is not a proposal: give the ID of one that propose has returned`, "NotFound");
}
