// Writes downloads to the local disk. The sandbox that names the entries is not trusted. The calls are synchronous,
// which is several times faster for small files.
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { SandboxError } from "./errors.js";
import { optional } from "./gateway.js";

// The names of folders, links and skipped entries are kept in memory.
const maxNamesLength = 32 << 20;
// Windows refuses these names, or takes them for another folder, a device, or a part of another file.
const windowsNames = [
  /[^ -\uffff]|[<>:"|?*\\]/,
  /[. ]$/,
  /^.{256}/s,
  /^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)/i,
];
// How a file system refuses a name, and how it refuses a link.
const nameErrors = ["ENAMETOOLONG", "EINVAL", "EILSEQ"];
const linkErrors = ["EPERM", "ENOTSUP", "ENOSYS"];

/** @typedef {{name: string, type: string, size: number, mode: number, link: string, modified?: Date}} Entry */
/** @typedef {AsyncIterable<Uint8Array>} Content */

/** @param {string} what */
export function hostile(what) {
  return new SandboxError(`the sandbox's archive has ${what}, so the download was stopped`, "UnsafeArchive");
}

/** @param {string} name */
const quoted = (name) => JSON.stringify(name.slice(0, 200));
/** @param {string} file */
const beside = (file) => path.join(path.dirname(file), `.download-${randomUUID()}`);
/** @param {string} name */
const isForbidden = (name) => process.platform === "win32" && windowsNames.some((pattern) => pattern.test(name));
/** @param {any} error @param {string[]} codes */
const hasCode = (error, codes) => codes.includes(error?.code);

/** Transfers keep times in whole seconds. @param {number} milliseconds */
export const wholeSeconds = (milliseconds) => new Date(Math.floor(milliseconds / 1000) * 1000);

/**
 * A time that cannot be set, as on another user's folder, does not fail a download.
 * @param {string} file @param {Date} [modified]
 */
function setTime(file, modified) {
  if (modified) optional(() => fs.lutimesSync(file, new Date(), modified));
}

/**
 * Replaces a file by rename, so a download that breaks off leaves the old one, and a link at the path is not followed.
 * @param {string} file @param {Content} content @param {{mode: number, modified?: Date}} attributes
 */
export async function save(file, content, { mode, modified }) {
  const staged = beside(file);
  const descriptor = fs.openSync(staged, "wx", (mode & 0o755) | 0o600);
  try {
    try {
      for await (const piece of content) fs.writeFileSync(descriptor, piece);
    } finally {
      fs.closeSync(descriptor);
    }
    setTime(staged, modified);
    fs.renameSync(staged, file);
  } catch (error) {
    fs.rmSync(staged, { force: true });
    throw error;
  }
}

/** Replaces a file by a link, and reports whether this system has links. @param {string} file @param {string} link */
function saveLink(file, link) {
  const staged = beside(file);
  try {
    fs.symlinkSync(link, staged);
  } catch (error) {
    if (hasCode(error, linkErrors)) return false;
    throw error;
  }
  try {
    fs.renameSync(staged, file);
  } catch (error) {
    fs.unlinkSync(staged);
    throw error;
  }
  return true;
}

/**
 * A .. may stand only at the beginning. After another link, it would lead to the parent of that link's target.
 * @param {Entry} entry
 */
function staysInside({ name, link }) {
  // On Windows these would name another folder or drive.
  if (link.includes("\0") || (process.platform === "win32" && /[\\:]/.test(link))) return false;
  const parts = link.split("/");
  const ups = parts.lastIndexOf("..") + 1;
  return Boolean(parts[0]) && ups < name.split("/").length && parts.slice(0, ups).every((part) => part === "..");
}

/**
 * Returns what two names have in common if the file system takes one for the other. A few have no inode numbers.
 * @param {string} file @param {fs.BigIntStats} info
 */
const identity = (file, info) => (info.ino ? `${info.dev}:${info.ino}` : file.toLowerCase());

/** A folder that exists keeps its mode. @param {string} folder @param {number} mode */
const makeFolder = (folder, mode) => fs.mkdirSync(folder, { recursive: true, mode: (mode & 0o755) | 0o700 });

/** The local folder that the entries of one archive are written to. */
export class Target {
  #root;
  /** The folders that are known not to be links, with their times. @type {Map<string, Date | undefined>} */
  #folders = new Map([["", undefined]]);
  #skippedFolders = new Set();
  #links = new Set();
  #written = new Set();
  /** @type {string[]} */
  #skipped = [];
  #namesLength = 0;

  /** @param {string} root @param {number} mode */
  constructor(root, mode) {
    this.#root = root;
    const parent = path.dirname(root);
    if (!fs.existsSync(parent)) fs.mkdirSync(parent, { recursive: true });
    makeFolder(root, mode);
  }

  /** Writes an entry, or records that it was left out. @param {Entry} entry @param {Content} content */
  async add(entry, content) {
    const { name, type, size } = entry;
    const parts = name.split("/");
    const parent = parts.slice(0, -1).join("/");
    const isPlain = !name.includes("\0") && !parts.some((part) => ["", ".", ".."].includes(part));
    const hasParent = this.#folders.has(parent) || this.#skippedFolders.has(parent);
    const replacesLink = type === "Directory" && this.#links.has(name);
    if (!isPlain || !hasParent || replacesLink) throw hostile(`the path ${quoted(name)}`);
    if (type !== "File" && (size || !["Directory", "SymbolicLink"].includes(type))) {
      throw hostile(`${quoted(name)}, which is not a file, a folder or a link`);
    }
    let created = false;
    try {
      if (!this.#skippedFolders.has(parent) && !parts.some(isForbidden)) created = await this.#create(entry, content);
    } catch (error) {
      if (!hasCode(error, nameErrors)) throw error;
    }
    if (!created) this.#skipped.push(name);
    if (!created && type === "Directory") this.#skippedFolders.add(name);
    if (!created || type !== "File") this.#namesLength += name.length;
    if (this.#namesLength > maxNamesLength) throw hostile("more than 32 MiB of paths");
  }

  /** Sets the times of the folders, which each new entry has changed, and returns the names that were left out. */
  finish() {
    for (const [name, modified] of this.#folders) setTime(path.join(this.#root, name), modified);
    return this.#skipped;
  }

  /** Reports whether the entry was created. @param {Entry} entry @param {Content} content */
  async #create(entry, content) {
    const file = path.join(this.#root, entry.name);
    const existing = fs.lstatSync(file, { bigint: true, throwIfNoEntry: false });
    if (existing && this.#written.has(identity(file, existing))) return false;
    if (entry.type === "File") {
      await save(file, content, entry);
    } else if (entry.type === "SymbolicLink") {
      if (!staysInside(entry) || !saveLink(file, entry.link)) return false;
      this.#links.add(entry.name);
    } else if (existing?.isSymbolicLink()) {
      const message = `${file} is a link here and a folder in the sandbox: remove it, or download elsewhere`;
      throw new SandboxError(message, "UnsafeArchive");
    } else {
      makeFolder(file, entry.mode);
      this.#folders.set(entry.name, entry.modified);
    }
    this.#written.add(identity(file, fs.lstatSync(file, { bigint: true })));
    return true;
  }
}
