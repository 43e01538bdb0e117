// Waits for a sandbox, with a gateway of this release or an earlier one.
import { setTimeout as sleep } from "node:timers/promises";
import { within } from "./attempts.js";
import { unconfirmed } from "./choices.js";
import { Interrupted, Limit, NotReady, SandboxError } from "./errors.js";
import { lacksRoute } from "./front.js";
import * as gateway from "./gateway.js";

// How long the gateway holds a request before it says what the sandbox waits for: the first one, and each later one.
const firstPollSeconds = 2;
const pollSeconds = 10;
// A claim keeps its place in the queue for a minute, so a replica that hangs must be given up sooner.
const pollSlackSeconds = 30;
// These limits clear as other callers are served.
const passingLimits = ["MaxWaiting", "TooManyRequests"];
// How long an acquire that was broken off may still be on its way to the server.
const inFlightSeconds = 0.5;
const endSeconds = 5;

/** @typedef {import("./front.js").Front} Front */

const now = () => performance.now() / 1000;

/** One caller's wait for a sandbox. */
export class Acquisition {
  #front;
  #timeout;
  #deadline;
  #headers;
  #onProgress;
  #signal;
  #status = "the gateway has not answered";
  #pollSeconds = firstPollSeconds;

  /**
   * @param {Front} front
   * @param {{timeout?: number, headers?: Record<string, string>, onProgress?: (text: string) => unknown,
   *   signal?: AbortSignal}} options
   */
  constructor(front, { timeout, headers, onProgress, signal }) {
    this.#front = front;
    this.#timeout = Number(timeout ?? 180);
    this.#deadline = now() + this.#timeout;
    this.#headers = headers;
    this.#onProgress = onProgress;
    this.#signal = signal;
  }

  /**
   * Fails unless the answer confirms the choices of the front.
   * @param {object} [body] Without one, it works with every gateway.
   */
  async create(body) {
    const answer = await this.#repeat((signal) => this.#poll(body, signal));
    const option = unconfirmed(this.#front.choices, answer);
    if (option) throw notConfirmed(option);
    if (!body) {
      await this.connect(this.#front.url);
    } else if (!answer) {
      await this.#repeat((signal) => this.#front.api("acquire", body, { headers: this.#headers, signal }));
    }
  }

  /** Waits until the sandbox's MCP server answers. @param {string} url */
  async connect(url) {
    const onProgress = (/** @type {unknown} */ _, /** @type {string} */ text) => this.#report(text);
    await this.#repeat((signal) => {
      return gateway.request(this.#front.transport, url, "tools/list", {}, { headers: this.#headers, signal, onProgress });
    });
  }

  /** Ties the front to the tool server that runs now. */
  async failOnLoss() {
    const bootId = await this.#repeat((signal) => this.#front.currentBootId(signal));
    if (!bootId) throw notConfirmed("failOnLoss");
    this.#front.bootId = bootId;
    this.#front.failOnLoss = true;
  }

  /**
   * Returns undefined if the gateway does not know waitSeconds. It has created nothing then.
   * @param {object | undefined} body @param {AbortSignal} signal
   */
  async #poll(body, signal) {
    const waitSeconds = Math.max(1, Math.min(this.#pollSeconds, Math.floor(this.#deadline - now())));
    this.#pollSeconds = pollSeconds;
    const send = (/** @type {AbortSignal} */ signal) => {
      return this.#front.api("acquire", { ...body, waitSeconds }, { headers: this.#headers, signal });
    };
    try {
      return await within(waitSeconds + pollSlackSeconds, send, signal);
    } catch (error) {
      // The releases that refuse the field no longer change their words. Those before them lack the route.
      const refused = error instanceof SandboxError && error.reason === "BadRequest" && /unknown field/.test(error.message);
      if (refused || lacksRoute(error)) return undefined;
      throw error;
    }
  }

  /** @template T @param {(signal: AbortSignal) => Promise<T>} attempt */
  async #repeat(attempt) {
    let limit;
    for (let delay = 0.2, began = now(); began < this.#deadline; delay = Math.min(delay * 2, 2), began = now()) {
      let resumeAt;
      try {
        return await within(this.#deadline - began, attempt, this.#signal);
      } catch (error) {
        if (!isPassing(error)) throw error;
        // A timer may fire a little early.
        if (error instanceof Interrupted && now() > this.#deadline - 0.01) break;
        limit = error instanceof Limit ? error.reason : undefined;
        resumeAt = Math.min(began + (error.retryAfter ?? delay), this.#deadline);
        await this.#report(error.message);
      }
      await sleep(Math.max(resumeAt - now(), 0) * 1000, undefined, { signal: this.#signal }).catch(() => {});
      this.#signal?.throwIfAborted();
    }
    const message = `the sandbox is not ready after ${this.#timeout} seconds: ${this.#status}`;
    throw limit ? new Limit(message, limit) : new NotReady(message, "NotReady");
  }

  /** @param {string} text */
  async #report(text) {
    const status = text.replace(/; call again$/, "");
    if (status === this.#status) return;
    this.#status = status;
    await this.#onProgress?.(status);
  }
}

/**
 * Ends the sandbox of a create that has failed.
 * @param {Front} front @param {boolean} brokenOff A request that was broken off may yet create it.
 */
export async function discard(front, brokenOff) {
  const end = () => within(endSeconds, (signal) => front.api("end", {}, { signal }));
  try {
    await end();
  } catch {
    return gateway.release(front);
  }
  if (!brokenOff) return;
  await sleep(inFlightSeconds * 1000);
  await end();
}

/** @param {unknown} error @returns {error is SandboxError} */
function isPassing(error) {
  if (error instanceof Limit && passingLimits.includes(error.reason)) return true;
  return error instanceof NotReady || error instanceof Interrupted;
}

/** @param {string} option */
function notConfirmed(option) {
  const message = `the gateway did not confirm ${option}, because it or the server is too old: upgrade them`;
  return new SandboxError(`${message}, or leave ${option} out`, "Unsupported");
}
