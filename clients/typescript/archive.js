// Folders as tar archives. The package tar encodes and decodes the headers. Its Parser is not used, because it
// decompresses by guess, and garbles long names that have a line break or that arrive in two pieces.
// Small files are read synchronously, which is several times faster.
import fs from "node:fs";
import path from "node:path";
import { Header } from "tar/header";
import { Pax } from "tar/pax";
import { SandboxError, ToolError } from "./errors.js";
import { optional } from "./gateway.js";
import { hostile, Target, wholeSeconds } from "./target.js";

const block = 512;
const pieceBytes = 256 << 10;
const maxHeaderBytes = 64 << 10;

/** @typedef {import("./front.js").Response} Response */

/** @param {number} size */
const padding = (size) => (block - (size % block)) % block;

/**
 * Puts an extended header before an entry that does not fit into a plain one.
 * @param {import("tar/header").HeaderData} fields
 */
function encode(fields) {
  const header = Buffer.alloc(block);
  const needsPax = new Header(fields).encode(header);
  return needsPax ? Buffer.concat([new Pax(fields).encode(), header]) : header;
}

/** @param {string} folder @param {string} prefix @returns {AsyncGenerator<Buffer>} */
async function* encodeFolder(folder, prefix) {
  for await (const { name } of await fs.promises.opendir(folder, { bufferSize: 256 })) {
    const file = path.join(folder, name);
    const info = fs.lstatSync(file);
    const fields = { path: prefix + name, size: 0, mode: info.mode & 0o777, mtime: wholeSeconds(info.mtimeMs) };
    if (info.isSymbolicLink()) {
      yield encode({ ...fields, type: "SymbolicLink", linkpath: fs.readlinkSync(file) });
    } else if (info.isDirectory()) {
      yield encode({ ...fields, type: "Directory" });
      yield* encodeFolder(file, `${fields.path}/`);
    } else if (info.isFile()) {
      yield encode({ ...fields, type: "File", size: info.size });
      const isLarge = info.size > pieceBytes;
      const content = isLarge ? fs.createReadStream(file, { highWaterMark: pieceBytes }) : [fs.readFileSync(file)];
      let size = 0;
      for await (const piece of content) {
        if ((size += piece.length) > info.size) break;
        yield piece;
      }
      if (size !== info.size) throw new Error(`${file} changed its size while it was read`);
      yield Buffer.alloc(padding(size));
    }
  }
}

/**
 * Yields an archive of what is in a folder. It follows no link within it, and leaves out pipes, sockets and devices.
 * @param {string} folder
 */
export async function* pack(folder) {
  let pending = [];
  let size = 0;
  for await (const piece of encodeFolder(folder, "")) {
    pending.push(piece);
    if ((size += piece.length) < pieceBytes) continue;
    yield Buffer.concat(pending);
    pending = [];
    size = 0;
  }
  yield Buffer.concat([...pending, Buffer.alloc(2 * block)]);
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

/**
 * Writes an archive into a folder, and returns the names that it has left out.
 * @param {Response} response @param {string} folder @param {number} maxBytes @param {number} maxEntries
 */
export async function unpack(response, folder, maxBytes, maxEntries) {
  const target = new Target(folder);
  let total = 0;
  for (let count = 1, entry; (entry = await readEntry(response)); count++) {
    total += entry.size + entry.name.length;
    if (total > maxBytes || count > maxEntries) {
      const limits = `${maxBytes} bytes or ${maxEntries} entries`;
      throw new SandboxError(`the folder has more than ${limits}: give a larger maxBytes or maxEntries`, "TooLarge");
    }
    const end = response.position + entry.size + padding(entry.size);
    await target.add(entry, response.pieces(entry.size));
    await response.skip(end - response.position); // The padding, and the content of a file that was left out.
  }
  return target.finish();
}
