import { isUtf8 } from "node:buffer";
import { retry, within } from "./attempts.js";
import { SandboxError, ToolError } from "./errors.js";
import { Front } from "./front.js";
import { checked, wrongOption } from "./options.js";
import * as transfer from "./transfer.js";

/** @import { Entry, FileEvent, ReadLimits, UserOption } from "./typedefs.js" */

const service = "/filesystem.Filesystem/";
const fileSeconds = 600;
const maxReadBytes = 256 << 20;

/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
  /** @type {Front} */
  #front;

  /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
  constructor(url, front = new Front(url)) {
    this.#front = front;
  }

  /**
   * Reads a whole file as UTF-8 text.
   * @overload
   * @param {string} path @param {{format?: "text"} & ReadLimits} [options] @returns {Promise<string>}
   */
  /**
   * Reads a whole file as bytes.
   * @overload
   * @param {string} path @param {{format: "bytes"} & ReadLimits} options @returns {Promise<Uint8Array>}
   */
  /**
   * Yields the pieces of a file, without a timeout.
   * @overload
   * @param {string} path @param {{format: "stream", maxBytes?: number} & UserOption} options
   * @returns {Promise<AsyncIterable<Uint8Array>>}
   */
  /**
   * @param {string} path @param {{format?: "text" | "bytes" | "stream"} & ReadLimits} [options]
   * @returns {Promise<string | Uint8Array | AsyncIterable<Uint8Array>>}
   */
  async read(path, options = {}) {
    const given = checked(options, "format maxBytes timeout user");
    const front = this.#front.asUser(given.user);
    const { format = "text", maxBytes = maxReadBytes, timeout } = given;
    if (format === "stream") return transfer.read(front, path, maxBytes);
    if (format !== "text" && format !== "bytes") throw wrongOption("format", format, '"text", "bytes" or "stream"');
    const data = await read(front, path, maxBytes, timeout);
    if (format === "bytes") return data;
    if (!isUtf8(data)) throw new SandboxError(`${path} is not UTF-8 text: read it with { format: "bytes" }`, "NotText");
    return data.toString();
  }

  /**
   * Replaces a file by text, bytes or a stream, and makes missing folders. A write that breaks off leaves the old file.
   * @param {string} path @param {string | Uint8Array | AsyncIterable<Uint8Array | string>} data
   * @param {UserOption} [options]
   */
  async write(path, data, options = {}) {
    const front = this.#frontFor(options);
    if (typeof data === "object" && Symbol.asyncIterator in data) return transfer.write(front, { path }, data);
    await write(front, path, Buffer.from(data));
  }

  /**
   * Copies a local file to a path, or what is in a local folder into a folder.
   * Modes, modification times and symbolic links are kept.
   * @param {string} local @param {string} path @param {{signal?: AbortSignal} & UserOption} [options]
   */
  async upload(local, path, options = {}) {
    const { signal, user } = checked(options, "signal user");
    await transfer.upload(this.#front.asUser(user), local, path, signal);
  }

  /**
   * Copies a file to a local path, or what is in a folder into a local folder: by default at most 4 GiB and
   * 200,000 entries.
   * @param {string} path @param {string} local
   * @param {{maxBytes?: number, maxEntries?: number, signal?: AbortSignal} & UserOption} [options]
   * @returns {Promise<string[]>} What it left out: links that lead outside, and entries that this system cannot create.
   */
  async download(path, local, options = {}) {
    const {
      maxBytes = 4 * 2 ** 30,
      maxEntries = 200_000,
      signal,
      user,
    } = checked(options, "maxBytes maxEntries signal user");
    return transfer.download(this.#front.asUser(user), path, local, { maxBytes, maxEntries, signal });
  }

  /**
   * Describes a file, a folder or a link, with its absolute path.
   * @param {string} path @param {UserOption} [options]
   */
  async getInfo(path, options = {}) {
    return retry(() => transfer.describe(this.#frontFor(options), "Stat", { path }));
  }

  /**
   * Makes a folder with its missing parents, and returns false if it exists.
   * @param {string} path @param {UserOption} [options]
   */
  async makeDir(path, options = {}) {
    return transfer.makeDir(this.#frontFor(options), path);
  }

  /**
   * Moves a file or a folder, also to another volume.
   * @param {string} oldPath @param {string} newPath @param {UserOption} [options]
   */
  async rename(oldPath, newPath, options = {}) {
    return transfer.describe(this.#frontFor(options), "Move", {
      source: oldPath,
      destination: newPath,
    });
  }

  /**
   * Watches a folder from now on. An event's name is relative to it.
   * @param {string} path @param {(event: FileEvent) => unknown} onEvent
   * @param {{recursive?: boolean} & UserOption} [options]
   */
  async watchDir(path, onEvent, options = {}) {
    const { recursive, user } = checked(options, "recursive user");
    return transfer.watch(this.#front.asUser(user), path, recursive, onEvent);
  }

  /**
   * Lists a folder, up to 8 levels deep.
   * @param {string} [path] @param {{depth?: number} & UserOption} [options]
   * @returns {Promise<Entry[]>}
   */
  async list(path = ".", options = {}) {
    const { depth, user } = checked(options, "depth user");
    return list(this.#front.asUser(user), { path, depth });
  }

  /**
   * Says whether a file or folder exists. It follows symbolic links.
   * @param {string} path @param {UserOption} [options]
   */
  async exists(path, options = {}) {
    return exists(this.#frontFor(options), path);
  }

  /**
   * Removes a file or an empty folder. With recursive, it removes a folder and its content.
   * @param {string} path @param {{recursive?: boolean} & UserOption} [options]
   */
  async remove(path, options = {}) {
    const { recursive, user } = checked(options, "recursive user");
    const front = this.#front.asUser(user);
    await within(fileSeconds, (signal) =>
      front.call(`${service}Delete`, { path, recursive }, { signal, oneReason: true }),
    );
  }

  /** For the methods whose only option is the user. @param {UserOption} options */
  #frontFor(options) {
    return this.#front.asUser(checked(options, "user").user);
  }
}

/**
 * Runs an action that changes nothing, and repeats it after a temporary error.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} action
 */
function query(action, seconds = fileSeconds) {
  return within(seconds, (signal) => retry(() => action(signal), signal));
}

/** @param {Front} front @param {string} path @param {number} maxBytes @param {number} [timeout] */
function read(front, path, maxBytes, timeout) {
  const collect = async (/** @type {AbortSignal} */ signal) => {
    const pieces = [];
    for await (const piece of transfer.read(front, path, maxBytes, { signal, oneReason: true })) pieces.push(piece);
    return Buffer.concat(pieces);
  };
  return query(collect, timeout);
}

/** @param {Front} front @param {string} path @param {Buffer} bytes */
function write(front, path, bytes) {
  // The deadline is for each MiB, so that a large file can cross a slow network.
  const seconds = fileSeconds * Math.max(bytes.length / 2 ** 20, 1);
  return within(seconds, (signal) => transfer.write(front, { path }, bytes, { signal, oneReason: true }));
}

/**
 * @param {Front} front @param {{path: string, depth?: number}} args
 * @returns {Promise<Entry[]>}
 */
async function list(front, args) {
  const { entries, truncated } = await query((signal) =>
    front.call(`${service}List`, args, { signal, oneReason: true }),
  );
  if (truncated) {
    const message = `${args.path} has too many entries for one list: give a smaller depth, or run find`;
    throw new SandboxError(message, "TooManyEntries");
  }
  return entries.map((/** @type {{modified: string}} */ entry) => ({ ...entry, modified: new Date(entry.modified) }));
}

/** @param {Front} front @param {string} path */
function exists(front, path) {
  const stat = async (/** @type {AbortSignal} */ signal) => {
    try {
      const { entry } = await front.call(`${service}Stat`, { path }, { signal, oneReason: true });
      return entry.type !== "FILE_TYPE_SYMLINK"; // A link has its target's type, if that exists.
    } catch (error) {
      if (error instanceof ToolError && (error.code === "ENOENT" || error.code === "ENOTDIR")) return false;
      throw error;
    }
  };
  return query(stat);
}
