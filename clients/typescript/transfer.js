// Files of any size, folders, and their changes.
import fs from "node:fs";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { SandboxError, ToolError } from "./errors.js";
import { save, wholeSeconds } from "./target.js";

const service = "/filesystem.Filesystem/";
/** @type {Record<string, "file" | "directory">} */
const types = { FILE_TYPE_FILE: "file", FILE_TYPE_DIRECTORY: "directory" };

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./front.js").CallOptions} CallOptions */

// Only a program that moves folders loads the package tar.
const loadArchive = () => import("./archive.js");

/** @param {string} path @param {number} maxBytes */
function tooLarge(path, maxBytes) {
  const remedy = "give a larger maxBytes, or read a part with a command";
  return new SandboxError(`${path} has more than ${maxBytes} bytes: ${remedy}`, "TooLarge");
}

/**
 * @param {Front} front @param {{path: string, mode?: string, mtime?: string}} query
 * @param {import("./front.js").Body} body @param {CallOptions} [options]
 */
export async function write(front, query, body, options) {
  // It may fail before it is read, which then throws the error.
  if (body instanceof Readable) body.on("error", () => {});
  try {
    await (await front.open("POST", "/files", { ...options, query, body, type: "application/octet-stream" })).json();
  } finally {
    if (body instanceof Readable) body.destroy();
  }
}

/**
 * @param {Front} front @param {string} path @param {number} maxBytes @param {CallOptions} [options]
 * @returns {AsyncGenerator<Uint8Array, void>}
 */
export async function* read(front, path, maxBytes, options) {
  const response = await front.open("GET", "/files", { ...options, query: { path } });
  try {
    if (response.announcedSize > maxBytes) throw tooLarge(path, maxBytes);
    for (let piece; (piece = await response.read()); yield piece) {
      if (response.position > maxBytes) throw tooLarge(path, maxBytes);
    }
  } finally {
    response.close();
  }
}

/** @param {Front} front @param {string} local @param {string} path @param {AbortSignal} [signal] */
export async function upload(front, local, path, signal) {
  const info = await fs.promises.stat(local);
  if (info.isDirectory()) {
    const body = (await loadArchive()).packWithMode(local);
    await (await front.open("POST", "/archive", { query: { path }, body, type: "application/x-tar", signal })).json();
    return;
  }
  const query = { path, mode: (info.mode & 0o777).toString(8), mtime: String(Math.floor(info.mtimeMs / 1000)) };
  const file = await fs.promises.open(local);
  try {
    await write(front, query, file.createReadStream({ highWaterMark: 256 << 10 }), { signal });
  } finally {
    await file.close();
  }
}

/**
 * @param {Front} front @param {string} path @param {string} local
 * @param {{maxBytes: number, maxEntries: number, signal?: AbortSignal}} limits
 */
export async function download(front, path, local, { maxBytes, maxEntries, signal }) {
  const { entry } = await front.call(`${service}Stat`, { path }, { signal, idempotent: true });
  if (types[entry.type] !== "directory") {
    await fs.promises.mkdir(dirname(local), { recursive: true });
    // The mode and the time of a link are not those of its content.
    const modified = wholeSeconds(Date.parse(entry.modifiedTime));
    const attributes = entry.isSymlink ? { mode: 0o644 } : { mode: entry.mode, modified };
    await save(local, read(front, path, maxBytes, { signal }), attributes);
    return [];
  }
  const { unpack } = await loadArchive();
  const response = await front.open("GET", "/archive", { query: { path }, signal });
  try {
    return await unpack(response, local, maxBytes, maxEntries, entry.mode);
  } finally {
    response.close();
  }
}

/**
 * @param {Front} front @param {string} method @param {object} message
 * @returns {Promise<import("./typedefs.js").Entry>}
 */
export async function describe(front, method, message) {
  const { entry } = await front.call(service + method, message);
  const type = entry.isSymlink ? "symlink" : (types[entry.type] ?? "other");
  return {
    path: entry.path,
    type,
    size: Number(entry.size),
    mode: entry.mode.toString(8).padStart(4, "0"),
    modified: new Date(entry.modifiedTime),
  };
}

/** @param {Front} front @param {string} path */
export async function makeDir(front, path) {
  try {
    await describe(front, "MakeDir", { path });
    return true;
  } catch (error) {
    if (error instanceof ToolError && error.reason === "AlreadyExists") return false;
    throw error;
  }
}

/**
 * @param {Front} front @param {string} path @param {boolean | undefined} recursive
 * @param {(event: import("./typedefs.js").FileEvent) => unknown} onEvent
 * @returns {Promise<import("./typedefs.js").Watch>}
 */
export async function watch(front, path, recursive, onEvent) {
  const abort = new AbortController();
  const messages = front.stream(`${service}WatchDir`, { path, recursive }, { signal: abort.signal });
  await messages.next(); // It says that the folder is watched.
  const follow = async () => {
    for await (const { filesystem: event } of messages) {
      if (event && !abort.signal.aborted)
        await onEvent({ name: event.name, type: event.type.replace("EVENT_TYPE_", "").toLowerCase() });
    }
  };
  const done = follow().catch((error) => {
    if (!abort.signal.aborted) throw error;
  });
  done.catch(() => {}); // It is no crash if nobody asks.
  return { done, stop: () => abort.abort() };
}
