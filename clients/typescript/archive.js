// Folders as tar archives. The sandbox that writes one is not trusted. Small files are handled synchronously, which is several times faster.
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { SandboxError, ToolError } from "./errors.js";

const block = 512;
const pieceBytes = 256 << 10;
const maxHeaderBytes = 64 << 10;
// On Windows these would name another folder or drive.
const forbidden = process.platform === "win32" ? ["\0", "\\", ":"] : ["\0"];
const types = { file: "0", link: "2", folder: "5", extended: "x", global: "g" };

/** @typedef {{name: string, type: string, size: number, mode: number, link: string}} Header */

/** @param {string} name */
const hasForbidden = (name) => forbidden.some((character) => name.includes(character));
/** @param {number} size */
const padding = (size) => (block - (size % block)) % block;
/** @param {string} what */
const hostile = (what) => new SandboxError(`the sandbox's archive has ${what}, so the download was stopped`, "UnsafeArchive");

/** @param {Header} header */
function encodeBlock({ name, type, size, mode, link }) {
  const out = Buffer.alloc(block);
  const octal = (/** @type {number} */ value, /** @type {number} */ at, /** @type {number} */ digits) => out.write(value.toString(8).padStart(digits, "0"), at);
  out.write(name, 0, 100);
  octal(mode & 0o777, 100, 7);
  octal(size, 124, 11);
  out.write(`        ${type}`, 148); // The checksum counts its own field as spaces.
  out.write(link, 157, 100);
  out.write("ustar\u000000", 257);
  octal(out.reduce((sum, byte) => sum + byte), 148, 7);
  return out;
}

/** Puts an extended header before an entry that does not fit into a plain one. @param {Header} header */
function encodeHeader(header) {
  if (Buffer.byteLength(header.name) <= 100 && Buffer.byteLength(header.link) <= 100 && header.size < 8 ** 11) return encodeBlock(header);
  const records = Buffer.from(Object.entries({ path: header.name, linkpath: header.link, size: header.size }).map(([key, value]) => {
    const record = ` ${key}=${value}\n`;
    const size = Buffer.byteLength(record);
    return `${size + String(size + String(size).length).length}${record}`; // The length includes its own digits.
  }).join(""));
  const extended = encodeBlock({ name: "extended", type: types.extended, size: records.length, mode: 0o644, link: "" });
  return Buffer.concat([extended, records, Buffer.alloc(padding(records.length)), encodeBlock({ ...header, size: 0 })]);
}

/** @param {string} folder @param {string} prefix @returns {AsyncGenerator<Buffer>} */
async function* entries(folder, prefix) {
  for await (const { name } of await fs.promises.opendir(folder, { bufferSize: 256 })) {
    const file = path.join(folder, name);
    const info = fs.lstatSync(file);
    const header = { name: prefix + name, size: 0, mode: info.mode, link: "" };
    if (info.isSymbolicLink()) {
      yield encodeHeader({ ...header, type: types.link, link: fs.readlinkSync(file) });
    } else if (info.isDirectory()) {
      yield encodeHeader({ ...header, type: types.folder });
      yield* entries(file, `${header.name}/`);
    } else if (info.isFile()) {
      yield encodeHeader({ ...header, type: types.file, size: info.size });
      let size = 0;
      for await (const piece of info.size > pieceBytes ? fs.createReadStream(file, { highWaterMark: pieceBytes }) : [fs.readFileSync(file)]) {
        if ((size += piece.length) > info.size) break;
        yield piece;
      }
      if (size !== info.size) throw new Error(`${file} changed its size while it was read`);
      yield Buffer.alloc(padding(size));
    }
  }
}

/** Yields an archive of what is in a folder. It follows no link within it, and leaves out pipes, sockets and devices. @param {string} folder */
export async function* pack(folder) {
  let pending = [];
  let size = 0;
  for await (const piece of entries(folder, "")) {
    pending.push(piece);
    if ((size += piece.length) < pieceBytes) continue;
    yield Buffer.concat(pending);
    pending = [];
    size = 0;
  }
  yield Buffer.concat([...pending, Buffer.alloc(2 * block)]);
}

/**
 * Replaces a file by rename, so a download that breaks off leaves the old one, and a link at the path is not followed.
 * @param {string} file @param {AsyncIterable<Uint8Array>} pieces @param {number} mode
 */
export async function save(file, pieces, mode) {
  const staged = path.join(path.dirname(file), `.download-${randomUUID()}`);
  const descriptor = fs.openSync(staged, "wx", (mode & 0o755) | 0o600);
  try {
    try {
      for await (const piece of pieces) fs.writeFileSync(descriptor, piece);
    } finally {
      fs.closeSync(descriptor);
    }
    fs.renameSync(staged, file);
  } catch (error) {
    fs.rmSync(staged, { force: true });
    throw error;
  }
}

/** Reads the records of an extended header. Each is its own length, a space, KEY=VALUE and a line break. @param {Buffer} data */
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

/** @param {import("./front.js").Response} response @returns {AsyncGenerator<Header>} */
async function* headers(response) {
  /** @type {Map<string, string> | undefined} */
  let extended;
  for (let data; (data = await response.readExactly(block)).some(Boolean); ) {
    const field = (/** @type {number} */ at, /** @type {number} */ size) => data.toString("utf8", at, at + size).split("\0")[0];
    const type = field(156, 1);
    const size = Number(extended?.get("size") ?? Number.parseInt(field(124, 12), 8));
    if (!Number.isSafeInteger(size) || size < 0) throw hostile("a malformed header");
    if (type === types.extended || type === types.global) {
      if (extended || size > maxHeaderBytes) throw hostile("a malformed header");
      extended = decodeRecords((await response.readExactly(size + padding(size))).subarray(0, size));
      const failure = extended.get("SANDBOX.error");
      if (failure) throw new ToolError(failure, "ToolError");
      continue;
    }
    const name = extended?.get("path") ?? [field(345, 155), field(0, 100)].filter(Boolean).join("/");
    const link = extended?.get("linkpath") ?? field(157, 100);
    extended = undefined;
    yield { name: name.replace(/\/$/, ""), type, size, mode: Number.parseInt(field(100, 8), 8), link };
  }
}

/** A .. may stand only at the beginning. After another link, it would lead to the parent of that link's target. @param {string} link @param {number} depth */
function staysInside(link, depth) {
  const parts = link.split("/");
  const ups = parts.lastIndexOf("..") + 1;
  return Boolean(parts[0]) && ups <= depth && parts.slice(0, ups).every((part) => part === "..") && !hasForbidden(link);
}

/**
 * Writes an archive into a folder, and returns the links that it has left out because they lead outside.
 * @param {import("./front.js").Response} response @param {string} target @param {number} maxBytes @param {number} maxEntries
 */
export async function unpack(response, target, maxBytes, maxEntries) {
  fs.mkdirSync(target, { recursive: true });
  const skipped = [];
  const folders = new Set([""]); // known to be no links
  let total = 0;
  let count = 0;
  let pathsLength = 0; // of folders and links, which are kept in memory
  for await (const { name, type, size, mode, link } of headers(response)) {
    if ((total += size + name.length) > maxBytes || ++count > maxEntries) {
      throw new SandboxError(`the folder has more than ${maxBytes} bytes or ${maxEntries} entries: give a larger maxBytes or maxEntries`, "TooLarge");
    }
    if (type !== types.file && (pathsLength += name.length) > 32 << 20) throw hostile("more than 32 MiB of paths");
    const parts = name.split("/");
    if (parts.some((part) => ["", ".", ".."].includes(part)) || hasForbidden(name) || !folders.has(parts.slice(0, -1).join("/"))) {
      throw hostile(`the path ${JSON.stringify(name.slice(0, 200))}`);
    }
    const file = path.join(target, name);
    if (type === types.file) {
      await save(file, response.pieces(size), mode);
      await response.readExactly(padding(size));
    } else if (type === types.folder && !size) {
      if (fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink()) {
        throw new SandboxError(`${file} is a link here and a folder in the sandbox: remove it, or download elsewhere`, "UnsafeArchive");
      }
      fs.mkdirSync(file, { recursive: true });
      folders.add(name);
    } else if (type !== types.link || size) {
      throw hostile(`${JSON.stringify(name.slice(0, 200))}, which is not a file, a folder or a link`);
    } else if (staysInside(link, parts.length - 1)) {
      if (fs.lstatSync(file, { throwIfNoEntry: false })) fs.unlinkSync(file);
      fs.symlinkSync(link, file);
    } else {
      skipped.push(name);
    }
  }
  return skipped;
}
