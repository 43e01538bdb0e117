/** The files of a sandbox. Relative paths start in its working folder. */
export class Files {
    /** @param {string} url @param {any} [front] The sandbox's own, so that all its parts share one token. */
    constructor(url: string, front?: any);
    /**
     * Reads a whole file as UTF-8 text.
     * @overload
     * @param {string} path @param {{format?: "text"} & ReadLimits} [options] @returns {Promise<string>}
     */
    read(path: string, options?: ({
        format?: "text";
    } & ReadLimits) | undefined): Promise<string>;
    /**
     * Reads a whole file as bytes.
     * @overload
     * @param {string} path @param {{format: "bytes"} & ReadLimits} options @returns {Promise<Uint8Array>}
     */
    read(path: string, options: {
        format: "bytes";
    } & ReadLimits): Promise<Uint8Array>;
    /**
     * Yields the pieces of a file, without a timeout.
     * @overload
     * @param {string} path @param {{format: "stream", maxBytes?: number} & UserOption} options
     * @returns {Promise<AsyncIterable<Uint8Array>>}
     */
    read(path: string, options: {
        format: "stream";
        maxBytes?: number;
    } & UserOption): Promise<AsyncIterable<Uint8Array>>;
    /**
     * Replaces a file by text, bytes or a stream, and makes missing folders. A write that breaks off leaves the old file.
     * @param {string} path @param {string | Uint8Array | AsyncIterable<Uint8Array | string>} data
     * @param {UserOption} [options]
     */
    write(path: string, data: string | Uint8Array | AsyncIterable<Uint8Array | string>, options?: UserOption): Promise<void>;
    /**
     * Copies a local file to a path, or what is in a local folder into a folder.
     * Modes, modification times and symbolic links are kept.
     * @param {string} local @param {string} path @param {{signal?: AbortSignal} & UserOption} [options]
     */
    upload(local: string, path: string, options?: {
        signal?: AbortSignal;
    } & UserOption): Promise<void>;
    /**
     * Copies a file to a local path, or what is in a folder into a local folder: by default at most 4 GiB and
     * 200,000 entries.
     * @param {string} path @param {string} local
     * @param {{maxBytes?: number, maxEntries?: number, signal?: AbortSignal} & UserOption} [options]
     * @returns {Promise<string[]>} What it left out: links that lead outside, and entries that this system cannot create.
     */
    download(path: string, local: string, options?: {
        maxBytes?: number;
        maxEntries?: number;
        signal?: AbortSignal;
    } & UserOption): Promise<string[]>;
    /**
     * Describes a file, a folder or a link, with its absolute path.
     * @param {string} path @param {UserOption} [options]
     */
    getInfo(path: string, options?: UserOption): Promise<Entry>;
    /**
     * Makes a folder with its missing parents, and returns false if it exists.
     * @param {string} path @param {UserOption} [options]
     */
    makeDir(path: string, options?: UserOption): Promise<boolean>;
    /**
     * Moves a file or a folder, also to another volume.
     * @param {string} oldPath @param {string} newPath @param {UserOption} [options]
     */
    rename(oldPath: string, newPath: string, options?: UserOption): Promise<Entry>;
    /**
     * Watches a folder from now on. An event's name is relative to it.
     * @param {string} path @param {(event: FileEvent) => unknown} onEvent
     * @param {{recursive?: boolean} & UserOption} [options]
     */
    watchDir(path: string, onEvent: (event: FileEvent) => unknown, options?: {
        recursive?: boolean;
    } & UserOption): Promise<import("./typedefs.js").Watch>;
    /**
     * Lists a folder, up to 8 levels deep.
     * @param {string} [path] @param {{depth?: number} & UserOption} [options]
     * @returns {Promise<Entry[]>}
     */
    list(path?: string, options?: {
        depth?: number;
    } & UserOption): Promise<Entry[]>;
    /**
     * Says whether a file or folder exists. It follows symbolic links.
     * @param {string} path @param {UserOption} [options]
     */
    exists(path: string, options?: UserOption): Promise<boolean>;
    /**
     * Removes a file or an empty folder. With recursive, it removes a folder and its content.
     * @param {string} path @param {{recursive?: boolean} & UserOption} [options]
     */
    remove(path: string, options?: {
        recursive?: boolean;
    } & UserOption): Promise<void>;
    #private;
}
import type { ReadLimits } from "./typedefs.js";
import type { UserOption } from "./typedefs.js";
import type { Entry } from "./typedefs.js";
import type { FileEvent } from "./typedefs.js";
