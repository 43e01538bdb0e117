// Files of any size, folders, and their changes.
import fs from "node:fs";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { pack, save, unpack } from "./archive.js";
import { SandboxError, ToolError } from "./errors.js";

const service = "/filesystem.Filesystem/";
/** @type {Record<string, "file" | "directory">} */
const types = { FILE_TYPE_FILE: "file", FILE_TYPE_DIRECTORY: "directory" };

/** @typedef {import("./front.js").Front} Front */

/** @param {Front} front @param {string} path @param {import("./front.js").Body} body @param {{mode?: number, signal?: AbortSignal}} [options] */
export async function write(front, path, body, { mode, signal } = {}) {
  const query = { path, ...(mode !== undefined && { mode: (mode & 0o777).toString(8) }) };
  if (body instanceof Readable) body.on("error", () => {}); // It may fail before it is read, which then throws the error.
  try {
    await (await front.open("POST", "/files", { query, body, type: "application/octet-stream", signal })).json();
  } finally {
    if (body instanceof Readable) body.destroy();
  }
}

/** @param {Front} front @param {string} path @param {number} maxBytes @param {AbortSignal} [signal] @returns {AsyncGenerator<Uint8Array, void>} */
export async function* read(front, path, maxBytes, signal) {
  const response = await front.open("GET", "/files", { query: { path }, signal });
  try {
    for (let size = 0, piece; (piece = await response.read()); yield piece) {
      if ((size += piece.length) > maxBytes) throw new SandboxError(`${path} has more than ${maxBytes} bytes: give a larger maxBytes`, "TooLarge");
    }
  } finally {
    response.close();
  }
}

/** @param {Front} front @param {string} local @param {string} path @param {AbortSignal} [signal] */
export async function upload(front, local, path, signal) {
  const info = await fs.promises.stat(local);
  if (info.isDirectory()) {
    await (await front.open("POST", "/archive", { query: { path }, body: pack(local), type: "application/x-tar", signal })).json();
    return;
  }
  const file = await fs.promises.open(local);
  try {
    await write(front, path, file.createReadStream({ highWaterMark: 256 << 10 }), { mode: info.mode, signal });
  } finally {
    await file.close();
  }
}

/** @param {Front} front @param {string} path @param {string} local @param {{maxBytes: number, maxEntries: number, signal?: AbortSignal}} limits */
export async function download(front, path, local, { maxBytes, maxEntries, signal }) {
  const { entry } = await front.call(`${service}Stat`, { path });
  if (types[entry.type] !== "directory") {
    await fs.promises.mkdir(dirname(local), { recursive: true });
    await save(local, read(front, path, maxBytes, signal), entry.isSymlink ? 0o644 : entry.mode);
    return [];
  }
  const response = await front.open("GET", "/archive", { query: { path }, signal });
  try {
    return await unpack(response, local, maxBytes, maxEntries);
  } finally {
    response.close();
  }
}

/** @param {Front} front @param {string} method @param {object} message @returns {Promise<import("./index.js").Entry>} */
export async function describe(front, method, message) {
  const { entry } = await front.call(service + method, message);
  const type = entry.isSymlink ? "symlink" : (types[entry.type] ?? "other");
  return { path: entry.path, type, size: Number(entry.size), mode: entry.mode.toString(8).padStart(4, "0"), modified: new Date(entry.modifiedTime) };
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
 * @param {Front} front @param {string} path @param {boolean | undefined} recursive @param {(event: import("./index.js").FileEvent) => unknown} onEvent
 * @returns {Promise<import("./index.js").Watch>}
 */
export async function watch(front, path, recursive, onEvent) {
  const abort = new AbortController();
  const messages = front.stream(`${service}WatchDir`, { path, recursive }, abort.signal);
  await messages.next(); // It says that the folder is watched.
  const follow = async () => {
    for await (const { filesystem: event } of messages) {
      if (event && !abort.signal.aborted) await onEvent({ name: event.name, type: event.type.replace("EVENT_TYPE_", "").toLowerCase() });
    }
  };
  const done = follow().catch((error) => {
    if (!abort.signal.aborted) throw error;
  });
  done.catch(() => {}); // It is no crash if nobody asks.
  return { done, stop: () => abort.abort() };
}
