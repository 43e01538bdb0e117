// Starts and finds processes that outlive a call.
import { randomUUID } from "node:crypto";
import { CommandHandle, service } from "./command-handle.js";
import { ToolError } from "./errors.js";
import { interrupted } from "./gateway.js";
import { milliseconds, processConfig } from "./options.js";

/**
 * Starts a process. Its output is followed from the start if there is a callback, or if a wait follows at once.
 * @param {any} front @param {string | readonly string[]} cmd
 * @param {{cwd?: string, envs?: Record<string, string>, timeout?: number, stdin?: boolean, pty?: object,
 *   user?: string, maxOutputBytes?: number, whole?: boolean, signal?: AbortSignal}} options
 * @param {import("./command-handle.js").OutputCallbacks} callbacks
 */
export async function start(front, cmd, options, callbacks) {
  const { cwd, envs, timeout, stdin, pty, user, maxOutputBytes, whole, signal } = options;
  if (!cmd.length) throw new TypeError("cmd is empty: give a command line, or a program and its arguments");
  signal?.throwIfAborted();
  const tag = randomUUID();
  const abort = new AbortController();
  const process = processConfig(cmd, { cwd, envs });
  const request = { process, tag, stdin: stdin ?? false, pty, timeoutMs: milliseconds(timeout) };
  const stream = front.asUser(user).stream(`${service}Start`, request, { signal: abort.signal });
  const { value } = await stream.next();
  if (!value) throw interrupted("the stream ended early");
  const { event, notice } = value;
  return new CommandHandle(front, event.start.pid, { tag, notice, callbacks, stream, abort, maxOutputBytes, whole });
}

/**
 * Starts a command in the background, and sends it its input. It kills the command if that fails.
 * @param {any} front @param {string | readonly string[]} cmd
 * @param {Omit<import("./typedefs.js").RunOptions, "stdin"> & {stdin?: string | Uint8Array | boolean,
 *   whole?: boolean}} options
 */
export async function run(front, cmd, { stdin, onStdout, onStderr, ...options }) {
  const handle = await start(front, cmd, { ...options, stdin: Boolean(stdin) }, { onStdout, onStderr });
  try {
    if (stdin instanceof Uint8Array || (stdin && typeof stdin === "string")) {
      await handle
        .sendStdin(stdin)
        .then(() => handle.closeStdin())
        .catch((error) => {
          if (!(error instanceof ToolError)) throw error; // The process need not read all of it.
        });
    }
    return handle;
  } catch (error) {
    await Promise.allSettled([handle.disconnect(), handle.kill()]);
    throw error;
  }
}

/** Fails at once if the sandbox does not know the process. @param {any} sandbox @param {number} pid */
export async function connect(sandbox, pid) {
  const front = await sandbox.untilRestart(); // After a restart, the pid is another's.
  const stream = front.stream(`${service}Connect`, { process: { pid }, offset: 0 });
  const { value } = await stream.next();
  await stream.return();
  return new CommandHandle(front, pid, { notice: value?.notice });
}

/** @param {any} front @returns {Promise<import("./typedefs.js").ProcessInfo[]>} */
export async function list(front) {
  const { processes = [] } = await front.call(`${service}List`, {});
  return processes.map((/** @type {any} */ { pid, config }) => ({
    pid,
    cmd: config.cmd,
    args: config.args ?? [],
    ...(config.cwd && { cwd: config.cwd }),
  }));
}
