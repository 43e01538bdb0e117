// How long a call may take, and when it is repeated.
import { setTimeout as sleep } from "node:timers/promises";
import { SandboxError } from "./errors.js";
import { interrupted } from "./gateway.js";

// A call gets this long beyond its own work, for example to resume its sandbox.
export const slackSeconds = 120;
// The deadline of a call whose own timeout is not known. A class's timeout for commands is at most an hour.
export const callSeconds = 3600 + slackSeconds;
const retryDelays = [0.2, 1];
const temporary = ["NotReady", "Unreachable", "Interrupted", "TooManyRequests"];
const maxTimerMs = 2 ** 31 - 1;

/**
 * Runs an action with a signal that follows the caller's, and that aborts with Interrupted after so many seconds.
 * @template T
 * @param {number} seconds @param {(signal: AbortSignal) => Promise<T>} action @param {AbortSignal} [signal]
 */
export async function within(seconds, action, signal) {
  signal?.throwIfAborted();
  if (seconds <= 0) throw interrupted("timed out");
  const deadline = new AbortController();
  const expire = () => deadline.abort(interrupted("timed out"));
  const timer = seconds * 1000 < maxTimerMs ? setTimeout(expire, seconds * 1000) : undefined;
  const either = signal ? AbortSignal.any([signal, deadline.signal]) : deadline.signal;
  try {
    return await action(either);
  } catch (error) {
    throw either.aborted ? either.reason : error;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Repeats an action after a temporary error. The action must be safe to run twice.
 * @template T
 * @param {() => Promise<T>} action @param {AbortSignal} [signal]
 */
export async function retry(action, signal) {
  for (const delay of retryDelays) {
    try {
      return await action();
    } catch (error) {
      if (!(error instanceof SandboxError && temporary.includes(error.reason))) throw error;
      await sleep(Math.min(error.retryAfter ?? delay, 10) * 1000, undefined, { signal });
    }
  }
  return action();
}
