// Waits for a sandbox, and ends those that a failed call has created.
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { retry, within } from "./attempts.js";
import { hostsIn, unconfirmed } from "./choices.js";
import { Ended, SandboxError } from "./errors.js";
import * as gateway from "./gateway.js";
import { inFlightSeconds, Wait } from "./wait.js";

// How long the gateway holds a request before it says what the sandbox waits for: the first one, and each later one.
const firstPollSeconds = 2;
export const pollSeconds = 10;
// How long a call that undoes something may take.
export const cleanupSeconds = 5;
// How many sandboxes endAll ends at once.
const endsAtOnce = 16;

/** @typedef {import("./front.js").Front} Front */

/** One caller's wait for a sandbox. */
export class Acquisition {
  #front;
  #wait;
  #headers;
  #pollSeconds = firstPollSeconds;

  /**
   * @param {Front} front
   * @param {{timeout?: number, headers?: Record<string, string>, onProgress?: (text: string) => unknown,
   *   signal?: AbortSignal}} options
   */
  constructor(front, { timeout, headers, onProgress, signal }) {
    this.#front = front;
    this.#wait = new Wait("sandbox", { timeout, onProgress, signal });
    this.#headers = headers;
  }

  /**
   * Fails unless the answer confirms the choices of the front.
   * @param {object} [body]
   */
  async create(body) {
    const answer = await this.#wait.repeat((signal) => this.#poll(body, signal));
    const option = unconfirmed(this.#front.choices, answer);
    if (option) {
      const message = `the gateway did not confirm ${option}, because it or the server is too old: upgrade them`;
      throw new SandboxError(`${message}, or leave ${option} out`, "Unsupported");
    }
    this.#front.files.id = answer.filesID;
    if (answer.settings?.hosts) this.#front.hosts = { claimUID: answer.claimUID, allow: hostsIn(answer) };
    if (!body) await this.#connect();
  }

  /** Waits until the sandbox's MCP server answers. */
  async #connect() {
    const onProgress = (/** @type {string} */ text) => this.#wait.report(text);
    await this.#wait.repeat((signal) => {
      return gateway.request(
        this.#front.transport,
        this.#front.url,
        "tools/list",
        {},
        { headers: this.#headers, signal, onProgress },
      );
    });
  }

  /** Ties the front to the tool server that runs now. */
  async failOnLoss() {
    this.#front.bootId = await this.#wait.repeat((signal) => this.#front.currentBootId(signal));
    this.#front.failOnLoss = true;
  }

  /** @param {object | undefined} body @param {AbortSignal} signal */
  #poll(body, signal) {
    const longest = this.#pollSeconds;
    this.#pollSeconds = pollSeconds;
    const send = (/** @type {number} */ waitSeconds, /** @type {AbortSignal} */ signal) => {
      return this.#front.api("acquire", { ...body, waitSeconds }, { headers: this.#headers, signal });
    };
    return this.#wait.poll(longest, send, signal);
  }
}

/**
 * Ends the sandbox of a create that has failed.
 * @param {Front} front @param {boolean} brokenOff A request that was broken off may yet create it.
 */
export async function discard(front, brokenOff) {
  const end = () => within(cleanupSeconds, (signal) => front.api("end", {}, { signal }));
  try {
    await end();
  } catch {
    return gateway.release(front);
  }
  if (!brokenOff) return;
  await sleep(inFlightSeconds * 1000);
  await end();
}

/** Ends the sandboxes of a fork or a group that has failed. @param {Front[]} fronts */
export async function discardAll(fronts) {
  const end = () => within(cleanupSeconds, (signal) => endAll(fronts, signal)).catch(() => {});
  await end();
  await sleep(inFlightSeconds * 1000); // An acquire that was broken off may yet create its sandbox.
  await end();
}

/**
 * Ends sandboxes without grace. If one cannot be ended, it ends the others and then throws the error.
 * @param {Front[]} fronts @param {AbortSignal} [signal]
 */
export async function endAll(fronts, signal) {
  if (signal) setMaxListeners(0, signal); // Bun warns about more than ten.
  const remaining = fronts.values();
  /** @type {unknown[]} */
  const errors = [];
  await Promise.all(
    Array.from({ length: endsAtOnce }, async () => {
      for (const front of remaining) {
        const ending = retry(() => front.api("end", {}, { signal }), signal);
        await ending.catch((error) => error instanceof Ended || errors.push(error));
      }
    }),
  );
  if (errors.length) throw errors[0];
}
