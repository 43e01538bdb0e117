// Whole files in memory, and the entries of folders. These calls have a deadline, and work without the streams too.
import { retry, within } from "./attempts.js";
import { SandboxError, ToolError } from "./errors.js";
import * as fallback from "./fallback.js";
import * as transfer from "./transfer.js";

const service = "/filesystem.Filesystem/";
const fileSeconds = 600;

/** @typedef {import("./front.js").Front} Front */

/**
 * Runs an action that changes nothing, and repeats it after a temporary error.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} action
 */
function query(action, seconds = fileSeconds) {
  return within(seconds, (signal) => retry(() => action(signal), signal));
}

/** @param {Front} front @param {string} path @param {number} maxBytes @param {number} [timeout] */
export function read(front, path, maxBytes, timeout) {
  const collect = async (/** @type {AbortSignal} */ signal) => {
    const pieces = [];
    for await (const piece of transfer.read(front, path, maxBytes, { signal, oneReason: true })) pieces.push(piece);
    return Buffer.concat(pieces);
  };
  return query((signal) => {
    return fallback.orElse(collect(signal), () => fallback.read(front, path, maxBytes, signal));
  }, timeout);
}

/** @param {Front} front @param {string} path @param {Buffer} bytes */
export function write(front, path, bytes) {
  // The deadline is for each MiB, so that a large file can cross a slow network.
  const seconds = fileSeconds * Math.max(bytes.length / 2 ** 20, 1);
  return within(seconds, (signal) => {
    const written = transfer.write(front, { path }, bytes, { signal, oneReason: true });
    return fallback.orElse(written, () => fallback.write(front, path, bytes, signal));
  });
}

/**
 * @param {Front} front @param {{path: string, depth?: number}} args
 * @returns {Promise<import("./index.js").Entry[]>}
 */
export async function list(front, args) {
  const { entries, truncated } = await query((signal) => {
    const listed = front.call(`${service}List`, args, { signal, oneReason: true });
    return fallback.orElse(listed, () => fallback.list(front, args, signal));
  });
  if (truncated) {
    const message = `${args.path} has too many entries for one list: give a smaller depth, or run find`;
    throw new SandboxError(message, "TooManyEntries");
  }
  return entries.map((/** @type {{modified: string}} */ entry) => ({ ...entry, modified: new Date(entry.modified) }));
}

/** @param {Front} front @param {string} path */
export function exists(front, path) {
  const stat = async (/** @type {AbortSignal} */ signal) => {
    try {
      const { entry } = await front.call(`${service}Stat`, { path }, { signal, oneReason: true });
      return entry.type !== "FILE_TYPE_SYMLINK"; // A link has its target's type, if that exists.
    } catch (error) {
      if (error instanceof ToolError && (error.code === "ENOENT" || error.code === "ENOTDIR")) return false;
      throw error;
    }
  };
  return query((signal) => fallback.orElse(stat(signal), () => fallback.exists(front, path, signal)));
}

/** @param {Front} front @param {{path: string, recursive?: boolean}} args */
export function remove(front, args) {
  return within(fileSeconds, (signal) => {
    const removed = front.call(`${service}Delete`, args, { signal, oneReason: true });
    return fallback.orElse(removed, () => fallback.remove(front, args, signal));
  });
}
