// Commands in the foreground.
import { slackSeconds, within } from "./attempts.js";
import { Interrupted, ToolError } from "./errors.js";
import { interrupted } from "./gateway.js";
import { milliseconds, processConfig } from "./options.js";
import { Output } from "./output.js";
import * as processes from "./process.js";
import { keptBytes } from "./tail.js";

// The tool server can withhold all output but this much of its end.
const maxTailBytes = 16 << 20;
// A caller that keeps no more than this accepts a gap in the output.
const shortTailBytes = 1 << 20;
// The timeout of a command whose call has none. That of the class is for MCP's clients, which give up much sooner.
export const defaults = { seconds: 30 * 60 };

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./typedefs.js").RunOptions} RunOptions */

/** @param {Front} front @param {string | readonly string[]} cmd @param {RunOptions} options */
export function run(front, cmd, options) {
  const given = Number.parseFloat(String(options.timeout));
  const timeout = Number.isNaN(given) ? undefined : given;
  // Arguments often come from a model, and programs hand it the ToolErrors.
  if (!cmd?.length) throw new ToolError("cmd is empty: give a command line, or a list of arguments", "ToolError");
  if (given < 0) throw new ToolError(`timeout is ${given}: give a number of seconds, or 0 for no limit`, "ToolError");
  if (timeout === 0) return runAsProcess(front, cmd, { ...options, timeout });
  const asUser = front.asUser(options.user);
  const seconds = (timeout ?? defaults.seconds) + slackSeconds;
  return within(seconds, (signal) => runOnce(asUser, cmd, { ...options, timeout, signal }), options.signal);
}

/**
 * Without a time limit a command may run for days, so it has to outlast a broken connection.
 * @param {Front} front @param {string | readonly string[]} cmd @param {RunOptions} options
 */
async function runAsProcess(front, cmd, options) {
  // The callback makes the handle follow the output from its first byte.
  const onStdout = options.onStdout ?? (() => {});
  const handle = await processes.run(front, cmd, { ...options, onStdout, whole: options.maxOutputBytes === undefined });
  let result;
  try {
    result = await handle.wait({ signal: options.signal });
  } catch (error) {
    await Promise.allSettled([handle.disconnect(), handle.kill()]);
    throw error;
  }
  const needsAllOutput = front.failOnLoss || (options.maxOutputBytes ?? keptBytes) > shortTailBytes;
  if (!handle.missedBytes || !needsAllOutput) return result;
  const lost = `the command has run, but ${handle.missedBytes} bytes of its output were lost while its connection was broken`;
  throw new Interrupted(`${lost}: run it again, or redirect its output to a file`, "Interrupted");
}

/**
 * The command lives as long as its request: the sandbox kills it when the connection closes.
 * @param {Front} front @param {string | readonly string[]} cmd @param {RunOptions} options
 */
async function runOnce(front, cmd, options) {
  const { stdin, timeout, onStdout, onStderr, maxOutputBytes = keptBytes, signal } = options;
  const fitsTail = maxOutputBytes <= maxTailBytes;
  const request = {
    process: processConfig(cmd, options),
    timeoutMs: milliseconds(timeout ?? defaults.seconds),
    // Without a callback, what the result cannot hold need not cross the network.
    tailBytes: onStdout || onStderr || !fitsTail ? 0 : maxOutputBytes,
  };
  const input = stdin instanceof Uint8Array ? stdin : stdin && String(stdin);
  const messages = front.stream("/process.Process/Run", request, { input, signal, oneReason: true });
  const first = await messages.next();
  const output = new Output(maxOutputBytes, options.maxOutputBytes === undefined);
  let end;
  let inCallback = false;
  try {
    for await (const { event } of messages) {
      inCallback = true;
      if (event?.data) await output.take(event.data, { onStdout, onStderr });
      inCallback = false;
      signal?.throwIfAborted();
      end ??= event?.end;
    }
  } catch (error) {
    // The command has started, so an error of its stream means that it may have run.
    if (!end) throw error instanceof ToolError && !inCallback ? new Interrupted(error.message, "Interrupted") : error;
  }
  if (!end) throw interrupted("the stream ended early");
  if (timeout === undefined && end.timedOut) {
    const why = `it has run for ${defaults.seconds} seconds: give a longer timeout, or 0 for no limit`;
    throw output.stopped(why, "DefaultTimeout");
  }
  return output.result(end, first.value?.notice);
}
