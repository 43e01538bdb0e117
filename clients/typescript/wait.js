// Repeats a request until what it asks for is ready.
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { within } from "./attempts.js";
import { Interrupted, Limit, NotReady } from "./errors.js";
import { wrongOption } from "./options.js";

// A claim keeps its place in the queue for a minute, so a replica that hangs must be given up sooner.
const pollSlackSeconds = 30;
// These limits clear as other callers are served.
const passingLimits = ["MaxWaiting", "TooManyRequests"];
// How long a request that was broken off may still be on its way to the server.
export const inFlightSeconds = 0.5;

/** @typedef {{timeout?: number, onProgress?: (text: string) => unknown, signal?: AbortSignal}} Options */

export const now = () => performance.now() / 1000;

/** Waits, and throws the signal's own reason if it aborts. @param {number} seconds @param {AbortSignal} [signal] */
export async function pause(seconds, signal) {
  await sleep(seconds * 1000, undefined, { signal }).catch(() => {});
  signal?.throwIfAborted();
}

/** @param {unknown} onProgress */
export function checkProgress(onProgress) {
  if (onProgress && typeof onProgress !== "function") throw wrongOption("onProgress", onProgress, "a function");
}

/** The deadline and the progress of one caller's wait. */
export class Wait {
  #subject;
  #timeout;
  #deadline;
  #onProgress;
  #signal;
  #status = "the gateway has not answered";

  /** @param {string} subject @param {Options} options */
  constructor(subject, { timeout, onProgress, signal }) {
    this.#subject = subject;
    this.#timeout = Number(timeout ?? 180);
    this.#deadline = now() + this.#timeout;
    this.#onProgress = onProgress;
    this.#signal = signal;
  }

  /**
   * Sends one request that the gateway may hold for up to the longest number of seconds.
   * @template T
   * @param {number} longest @param {(waitSeconds: number, signal: AbortSignal) => Promise<T>} send
   * @param {AbortSignal} signal
   */
  poll(longest, send, signal) {
    const waitSeconds = Math.max(1, Math.min(longest, Math.floor(this.#deadline - now())));
    return within(waitSeconds + pollSlackSeconds, (signal) => send(waitSeconds, signal), signal);
  }

  /** @template T @param {(signal: AbortSignal) => Promise<T>} attempt */
  async repeat(attempt) {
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
        await this.report(error.message);
      }
      await pause(Math.max(resumeAt - now(), 0), this.#signal);
    }
    const message = `the ${this.#subject} is not ready after ${this.#timeout} seconds: ${this.#status}`;
    throw limit ? new Limit(message, limit) : new NotReady(message, "NotReady");
  }

  /** @param {string} text */
  async report(text) {
    const status = text.replace(/; call again$/, "");
    if (status === this.#status) return;
    this.#status = status;
    await this.#onProgress?.(status);
  }
}

/** @param {unknown} error @returns {error is import("./errors.js").SandboxError} */
export function isPassing(error) {
  if (error instanceof Limit && passingLimits.includes(error.reason)) return true;
  return error instanceof NotReady || error instanceof Interrupted;
}

/**
 * Runs calls at once, and aborts the others as soon as one fails.
 * @param {((signal: AbortSignal) => Promise<unknown>)[]} calls @param {AbortSignal} [signal]
 */
export async function together(calls, signal) {
  signal?.throwIfAborted();
  const failure = new AbortController();
  const either = signal ? AbortSignal.any([signal, failure.signal]) : failure.signal;
  setMaxListeners(0, either); // Every call listens, and Bun warns about more than ten.
  await Promise.all(calls.map((call) => call(either).catch((error) => failure.abort(error))));
  either.throwIfAborted();
}
