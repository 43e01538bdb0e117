import { interrupted } from "./gateway.js";

// A sandbox is not trusted, so nothing that it sends as one message may be larger.
const maxMessageBytes = 32 << 20;

/** The body of a successful response. Close it unless it is read to its end. */
export class Response {
  #message;
  #chunks;
  #signal;
  /** @type {Buffer} */
  #pending = Buffer.alloc(0);
  /** How many bytes have been read. */
  position = 0;

  /** @param {import("node:http").IncomingMessage} message @param {AbortSignal} [signal] */
  constructor(message, signal) {
    this.#message = message;
    this.#chunks = message[Symbol.asyncIterator]();
    this.#signal = signal;
  }

  get headers() {
    return this.#message.headers;
  }

  /** The size of the body if it was announced, or else 0. */
  get announcedSize() {
    return Number(this.#message.headers["content-length"] ?? 0);
  }

  /** Returns what has arrived, at most size bytes, and undefined at the end. @returns {Promise<Buffer | undefined>} */
  async read(size = Infinity) {
    if (!this.#pending.length) {
      const { value, done } = await this.#chunks.next().catch((cause) => {
        throw this.#signal?.aborted ? this.#signal.reason : interrupted(cause);
      });
      this.#signal?.throwIfAborted(); // An abort discards the rest of the body, which then seems to have ended.
      if (done) return undefined;
      this.#pending = value;
    }
    const piece = this.#pending.subarray(0, size);
    this.#pending = this.#pending.subarray(piece.length);
    this.position += piece.length;
    return piece;
  }

  /** Yields exactly this many bytes. @param {number} size */
  async *pieces(size) {
    for (let left = size; left > 0;) {
      const piece = await this.read(left);
      if (!piece) throw interrupted("the response ended early");
      left -= piece.length;
      yield piece;
    }
  }

  /** @param {number} size */
  async skip(size) {
    for await (const _ of this.pieces(size));
  }

  /** @param {number} size */
  async readExactly(size) {
    if (size > maxMessageBytes) throw interrupted(`the sandbox sent a message of ${size} bytes`);
    const pieces = [];
    for await (const piece of this.pieces(size)) pieces.push(piece);
    return pieces.length === 1 ? pieces[0] : Buffer.concat(pieces);
  }

  /** Yields the lines of the body, each as JSON. @returns {AsyncGenerator<any>} */
  async *lines() {
    let pieces = [];
    let size = 0;
    for (let piece; (piece = await this.read());) {
      for (let end; (end = piece.indexOf("\n")) >= 0; piece = piece.subarray(end + 1)) {
        yield parse(Buffer.concat([...pieces, piece.subarray(0, end)]));
        pieces = [];
        size = 0;
      }
      pieces.push(piece);
      if ((size += piece.length) > maxMessageBytes) throw interrupted("the sandbox sent a line without an end");
    }
    if (size) yield parse(Buffer.concat(pieces));
  }

  /** Reads a body that is one line of JSON, or empty. */
  async json() {
    try {
      let value;
      for await (const line of this.lines()) value ??= line;
      return value;
    } finally {
      this.close();
    }
  }

  close() {
    if (!this.#message.readableEnded) this.#message.destroy();
  }
}

/** @param {Buffer} data */
export function parse(data) {
  try {
    return JSON.parse(data.toString());
  } catch (cause) {
    throw interrupted(cause);
  }
}
