// Folders as tar archives. The package tar encodes and decodes the headers. Its Parser is not used, because it
// decompresses by guess, and garbles long names that have a line break or that arrive in two pieces.
// Small files are read synchronously, which is several times faster.
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { Header, Pax } from "tar";
import { Interrupted, SandboxError, ToolError } from "./errors.js";
import { optional } from "./gateway.js";
import { hostile, Target, wholeSeconds } from "./target.js";

export const block = 512;
const pieceBytes = 256 << 10;
const maxHeaderBytes = 64 << 10;
const readAt = promisify(fs.read);

/** @typedef {import("./response.js").Response} Response */

/** @param {number} size */
export const padding = (size) => (block - (size % block)) % block;

/**
 * Puts an extended header before an entry that does not fit into a plain one.
 * @param {import("tar").HeaderData} fields
 */
export function encode(fields) {
  const header = Buffer.alloc(block);
  const needsPax = new Header(fields).encode(header);
  return needsPax ? Buffer.concat([new Pax(fields).encode(), header]) : header;
}

/**
 * Returns what a call returns, or undefined if its file was removed or changed its type after it had been listed.
 * @template T
 * @param {() => T} call
 */
function unlessVanished(call) {
  try {
    return call();
  } catch (error) {
    const { code = "" } = /** @type {NodeJS.ErrnoException} */ (error);
    if (["ENOENT", "ENOTDIR", "EISDIR", "EINVAL"].includes(code)) return undefined;
    throw error;
  }
}

/** @param {string} name @param {fs.Stats} info */
export function fieldsOf(name, info) {
  return { path: name, size: 0, mode: info.mode & 0o777, mtime: wholeSeconds(info.mtimeMs) };
}

/** @param {string} folder @param {string[]} names @param {string} prefix @returns {AsyncGenerator<Buffer>} */
async function* encodeFolder(folder, names, prefix) {
  for (const name of names) {
    const file = path.join(folder, name);
    const info = unlessVanished(() => fs.lstatSync(file));
    if (!info && name.includes("\ufffd")) throw new Error(`${file} has a name that is not UTF-8: rename it`);
    if (info?.isSymbolicLink()) {
      const linkpath = unlessVanished(() => fs.readlinkSync(file));
      if (linkpath) yield encode({ ...fieldsOf(prefix + name, info), type: "SymbolicLink", linkpath });
    } else if (info?.isDirectory()) {
      const content = unlessVanished(() => fs.readdirSync(file));
      if (!content) continue;
      yield encode({ ...fieldsOf(prefix + name, info), type: "Directory" });
      yield* encodeFolder(file, content, `${prefix}${name}/`);
    } else if (info?.isFile()) {
      yield* encodeFile(file, prefix + name);
    }
  }
}

/**
 * A small file is read before its size is announced. A large one that grows keeps the size that it had.
 * @param {string} file @param {string} name @returns {AsyncGenerator<Buffer>}
 */
async function* encodeFile(file, name) {
  const fd = unlessVanished(() => fs.openSync(file, "r"));
  if (fd === undefined) return;
  try {
    const info = fs.fstatSync(fd); // Another file may have taken the name.
    if (!info.isFile()) return;
    const start = info.size > pieceBytes ? Buffer.alloc(0) : fs.readFileSync(fd);
    const size = info.size > pieceBytes ? info.size : start.length;
    yield encode({ ...fieldsOf(name, info), type: "File", size });
    yield start;
    if (size > start.length) yield* readPieces(file, fd, size);
    yield Buffer.alloc(padding(size));
  } finally {
    fs.closeSync(fd);
  }
}

/** Yields the first size bytes of an open file. @param {string} file @param {number} fd @param {number} size */
export async function* readPieces(file, fd, size) {
  for (let offset = 0; offset < size;) {
    const piece = Buffer.allocUnsafe(Math.min(pieceBytes, size - offset));
    const { bytesRead } = await readAt(fd, piece, 0, piece.length, offset);
    if (!bytesRead) throw new Error(`${file} became shorter while it was read`);
    offset += bytesRead;
    yield piece.subarray(0, bytesRead);
  }
}

/**
 * Yields an archive of what is in a folder. It follows no link within it, and leaves out pipes, sockets, devices and
 * whatever vanishes meanwhile.
 * @param {string} folder
 */
export async function* pack(folder) {
  let pending = [];
  let size = 0;
  for await (const piece of encodeFolder(folder, await fs.promises.readdir(folder), "")) {
    pending.push(piece);
    if ((size += piece.length) < pieceBytes) continue;
    yield Buffer.concat(pending);
    pending = [];
    size = 0;
  }
  yield Buffer.concat([...pending, Buffer.alloc(2 * block)]);
}

/** Like pack, but begins with an entry that gives a new target the folder's mode. @param {string} folder */
export async function* packWithMode(folder) {
  // Windows reports no folder as searchable.
  const mode = process.platform === "win32" ? 0o755 : fs.statSync(folder).mode & 0o777;
  yield encode({ path: ".", type: "Directory", size: 0, mode, mtime: new Date(0) });
  yield* pack(folder);
}

/**
 * Reads the records of an extended header. Each is its own length, a space, KEY=VALUE and a line break. Pax.parse
 * would drop SANDBOX.error, and every value that has a line break.
 * @param {Buffer} data
 */
function decodeRecords(data) {
  /** @type {Map<string, string>} */
  const records = new Map();
  while (data.length) {
    const [start, length, key] = /^([1-9]\d{0,5}) ([^=]+)=/.exec(data.toString("latin1", 0, 200)) ?? [];
    if (!start || Number(length) <= start.length) throw hostile("a malformed header");
    records.set(key, data.toString("utf8", start.length, Number(length) - 1));
    data = data.subarray(Number(length));
  }
  return records;
}

/**
 * Returns the next header, or undefined at the end of the archive.
 * @param {Response} response
 * @param {string} [name] From an extended header. The plain one has "a/" for the file "a/é", which means a folder.
 */
async function readHeader(response, name) {
  const data = await response.readExactly(block);
  const header = optional(() => new Header(data, 0, name ? { path: name } : undefined));
  if (header?.nullBlock) return undefined;
  if (!header?.cksumValid) throw hostile("a malformed header");
  return header;
}

/** Returns the next entry. Its content follows in the response. @param {Response} response */
async function readEntry(response) {
  let header = await readHeader(response);
  let records;
  if (header?.type === "ExtendedHeader" || header?.type === "GlobalExtendedHeader") {
    const { size = Infinity } = header;
    if (size > maxHeaderBytes) throw hostile("a malformed header");
    records = decodeRecords((await response.readExactly(size + padding(size))).subarray(0, size));
    const failure = records.get("SANDBOX.error");
    if (failure) throw new ToolError(failure, "ToolError");
    header = await readHeader(response, records.get("path"));
  }
  if (!header) return undefined;
  const size = Number(records?.get("size") ?? header.size);
  if (!Number.isSafeInteger(size) || size < 0) throw hostile("a malformed header");
  return {
    name: (records?.get("path") ?? header.path ?? "").replace(/\/$/, ""),
    type: header.type,
    size,
    mode: header.mode ?? 0,
    link: records?.get("linkpath") ?? header.linkpath ?? "",
    modified: records?.has("mtime") ? wholeSeconds(Number(records.get("mtime")) * 1000) : header.mtime,
  };
}

/** @param {{name: string, size: number}} entry @param {Response} response */
async function* contentOf({ name, size }, response) {
  try {
    yield* response.pieces(size);
  } catch (cause) {
    if (!(cause instanceof Interrupted)) throw cause;
    const where = `the download broke off within ${JSON.stringify(name.slice(0, 200))}`;
    const message = `${where}, which may have become shorter while it was read: download again`;
    throw new Interrupted(message, "Interrupted", { cause });
  }
}

/**
 * Writes an archive into a folder, and returns the names that it has left out.
 * @param {Response} response @param {string} folder @param {number} maxBytes @param {number} maxEntries
 */
export async function unpack(response, folder, maxBytes, maxEntries, mode = 0o755) {
  const target = new Target(folder, mode);
  let total = 0;
  for (let count = 1, entry; (entry = await readEntry(response)); count++) {
    total += entry.size + entry.name.length;
    if (total > maxBytes || count > maxEntries) {
      const limits = `${maxBytes} bytes or ${maxEntries} entries`;
      throw new SandboxError(`the folder has more than ${limits}: give a larger maxBytes or maxEntries`, "TooLarge");
    }
    const end = response.position + entry.size + padding(entry.size);
    await target.add(entry, contentOf(entry, response));
    await response.skip(end - response.position); // The padding, and the content of a file that was left out.
  }
  return target.finish();
}
