// Packs the files that a Dockerfile copies, and leaves out those that .dockerignore lists.
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { block, encode, fieldsOf, padding, readPieces } from "./archive.js";
import { SandboxError } from "./errors.js";
import { Ignored } from "./ignored.js";
import { Needed } from "./needed.js";

// The server's limit on the compressed archive.
const maxBytes = 2 ** 30;
const typeFlags = { File: "0", SymbolicLink: "2", Directory: "5" };

/** @typedef {{folder: string, dockerfile: string, sources: string[]}} Context */
/** @typedef {ReturnType<typeof fieldsOf> & {type: keyof typeof typeFlags, linkpath?: string}} Entry */

/** Reads a file that must be UTF-8, without its byte order mark. @param {string} file */
export const readText = (file) => new TextDecoder("utf-8", { fatal: true }).decode(fs.readFileSync(file));

/** @param {Context} context */
function readIgnored({ folder, dockerfile }) {
  const file = [`${dockerfile}.dockerignore`, path.join(folder, ".dockerignore")].find((name) => {
    return fs.statSync(name, { throwIfNoEntry: false });
  });
  try {
    return new Ignored(file ? readText(file) : "");
  } catch (cause) {
    throw new SandboxError(`${file} is not valid (${cause}): correct it`, "BadRequest", { cause });
  }
}

/**
 * Returns undefined for a socket, a pipe or a device.
 * @param {string} file @param {string} name @param {fs.Stats} info @returns {Entry | undefined}
 */
function entryOf(file, name, info) {
  const fields = fieldsOf(name, info);
  if (info.isFile()) return { ...fields, type: "File", size: info.size };
  if (info.isDirectory()) {
    // Unlike Go and Python, Node reports no folder as searchable on Windows.
    return { ...fields, type: "Directory", mode: process.platform === "win32" ? fields.mode | 0o111 : fields.mode };
  }
  if (!info.isSymbolicLink()) return undefined;
  const target = fs.readlinkSync(file, "buffer");
  if (!isUtf8(target)) throw new Error(`${file} links to a name that is not UTF-8`);
  // macOS applies the umask to links, and Linux does not.
  return { ...fields, type: "SymbolicLink", mode: 0o777, linkpath: target.toString() };
}

/** Yields the entries to pack, each folder before its content. @param {Context} context */
function select(context) {
  const ignored = readIgnored(context);
  const needed = new Needed(context.sources);

  /** @param {string} prefix @returns {Generator<Entry>} */
  function* walk(prefix) {
    const folder = path.join(context.folder, prefix, path.sep);
    for (const bytes of fs.readdirSync(folder, "buffer").sort(Buffer.compare)) {
      const name = prefix + bytes;
      if (!needed.has(name)) continue;
      const isIncluded = !ignored.has(name);
      if (isIncluded && !isUtf8(bytes)) throw new Error(`${folder}${bytes} has a name that is not UTF-8`);
      if (!isIncluded && !ignored.hasExceptions) continue;
      const info = fs.lstatSync(Buffer.concat([Buffer.from(folder), bytes]));
      const entry = isIncluded && entryOf(folder + bytes, name, info);
      if (entry) yield entry;
      if (info.isDirectory()) yield* walk(`${name}/`);
    }
  }
  return walk("");
}

/**
 * Hashes the files while they are packed, so that the hash is that of the archive's content.
 * @param {Context} context @param {import("node:crypto").Hash} hash
 */
async function* encodeContext(context, hash) {
  for (const entry of select(context)) {
    const fields = [entry.path, typeFlags[entry.type], entry.mode.toString(8), entry.size, entry.linkpath ?? ""];
    hash.update(`${fields.join("\0")}\0`);
    yield encode(entry);
    if (!entry.size) continue;
    const file = path.join(context.folder, entry.path);
    const fd = fs.openSync(file, "r");
    try {
      for await (const piece of readPieces(file, fd, entry.size)) {
        hash.update(piece);
        yield piece;
      }
    } finally {
      fs.closeSync(fd);
    }
    yield Buffer.alloc(padding(entry.size));
  }
  yield Buffer.alloc(2 * block);
}

/** Fails as soon as the server would refuse the archive. @param {AsyncIterable<Buffer>} pieces */
async function* limited(pieces) {
  let size = 0;
  for await (const piece of pieces) {
    size += piece.length;
    if (size > maxBytes) {
      const remedy = "list those that the build does not need in .dockerignore";
      throw new SandboxError(`the files to copy exceed 1 GiB, compressed: ${remedy}`, "TooLarge");
    }
    yield piece;
  }
}

/**
 * Writes a tar.gz archive, and returns the hash that docs/reference/snapshots.md, "The build cache", defines.
 * @param {Context} context @param {fs.promises.FileHandle} archive @param {AbortSignal} [signal]
 */
export async function pack(context, archive, signal) {
  const hash = createHash("sha256");
  const compressed = createGzip({ level: 1, chunkSize: 256 << 10 });
  // An error of the pipeline also reaches the reader of its last stream.
  pipeline(encodeContext(context, hash), compressed, { signal }).catch(() => {});
  await fs.promises.writeFile(archive, limited(compressed));
  return hash.digest("hex");
}
