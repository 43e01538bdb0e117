// The gateway's routes beside MCP: its API for one sandbox, and the streams that the sandbox's own token opens.
import http from "node:http";
import https from "node:https";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { Interrupted, NotReady, SandboxError, ToolError } from "./errors.js";
import {
  authHeaders, connectError, errorFor, errorText, interrupted, mustExist, optional, statusError,
} from "./gateway.js";

// A sandbox is not trusted, so nothing that it sends as one message may be larger.
const maxMessageBytes = 32 << 20;
const connectMs = 10_000;
const silenceMs = 120_000;
// A connection is reused only for this long, so that no proxy closes it just as a request is sent.
const agentOptions = { keepAlive: true, timeout: 2000, maxFreeSockets: 4 };
const agents = { http: new http.Agent(agentOptions), https: new https.Agent(agentOptions) };
// The gateway gives these reasons before it has passed a request on. A new token may cure them.
const staleToken = ["Unauthorized", "Suspended", "SandboxEnded"];
/** @type {Record<string, string>} */
const toolReasons = { 404: "NotFound", not_found: "NotFound", 409: "Conflict", already_exists: "AlreadyExists" };

/** @typedef {Uint8Array | string | AsyncIterable<Uint8Array | string>} Body */
/** @typedef {{query?: Record<string, string>, body?: Body, type?: string, signal?: AbortSignal}} Request */

/** The body of a successful response. Close it unless it is read to its end. */
export class Response {
  #message;
  #chunks;
  #signal;
  /** @type {Buffer} */
  #pending = Buffer.alloc(0);

  /** @param {http.IncomingMessage} message @param {AbortSignal} [signal] */
  constructor(message, signal) {
    this.#message = message;
    this.#chunks = message[Symbol.asyncIterator]();
    this.#signal = signal;
  }

  /** Returns what has arrived, at most size bytes, and undefined at the end. @returns {Promise<Buffer | undefined>} */
  async read(size = Infinity) {
    if (!this.#pending.length) {
      const { value, done } = await this.#chunks.next().catch((cause) => {
        throw this.#signal?.aborted ? this.#signal.reason : interrupted(cause);
      });
      if (done) return undefined;
      this.#pending = value;
    }
    const piece = this.#pending.subarray(0, size);
    this.#pending = this.#pending.subarray(piece.length);
    return piece;
  }

  /** Yields exactly this many bytes. @param {number} size */
  async *pieces(size) {
    for (let left = size; left > 0; ) {
      const piece = await this.read(left);
      if (!piece) throw interrupted("the response ended early");
      left -= piece.length;
      yield piece;
    }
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
    for (let piece; (piece = await this.read()); ) {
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
function parse(data) {
  try {
    return JSON.parse(data.toString());
  } catch (cause) {
    throw interrupted(cause);
  }
}

/** @param {{code: string | number, message: string}} error */
function toolError({ code, message }) {
  if (code === 429 || code === "resource_exhausted") return errorFor("TooManyRequests", message);
  return code === "data_loss" ? new Interrupted(message, "Interrupted") : new ToolError(message, toolReasons[code] ?? "ToolError");
}

/** Reads an error. Only the gateway's own have the header Omnia-Reason. @param {http.IncomingMessage} message */
async function refusal(message) {
  const text = await errorText(message);
  const body = optional(() => JSON.parse(text));
  const reason = message.headers["omnia-reason"];
  if (typeof body?.message === "string" && (reason || body.code !== undefined)) {
    return reason ? errorFor(String(reason), body.message, { retryAfter: Number(message.headers["retry-after"]) || undefined }) : toolError(body);
  }
  if (message.statusCode !== 404) {
    const fromSandbox = message.headers["content-security-policy"] === "sandbox";
    return fromSandbox ? interrupted(`HTTP ${message.statusCode}`) : statusError(message, text);
  }
  return new SandboxError("the gateway or this sandbox's tool server is too old for this call: upgrade, and create a new sandbox", "Unsupported");
}

/** @param {Body | undefined} body @returns {body is Uint8Array | string | undefined} */
const isWhole = (body) => body === undefined || typeof body === "string" || body instanceof Uint8Array;

/**
 * @param {string} method @param {string} url @param {Record<string, string>} headers @param {Request} request
 * @returns {Promise<Response>}
 */
function exchange(method, url, headers, { body, signal }) {
  return new Promise((resolve, reject) => {
    const secure = url.startsWith("https:");
    const outgoing = (secure ? https : http).request(url, { method, headers, agent: secure ? agents.https : agents.http, timeout: connectMs, signal });
    let connected = false;
    const onConnect = () => {
      connected = true;
      outgoing.setTimeout(silenceMs);
    };
    outgoing.on("socket", (socket) => (outgoing.reusedSocket ? onConnect() : socket.once(secure ? "secureConnect" : "connect", onConnect)));
    outgoing.on("timeout", () => outgoing.destroy(new Error("timed out")));
    outgoing.on("error", (cause) => reject(signal?.aborted ? signal.reason : connected ? interrupted(cause) : connectError(url, cause)));
    outgoing.on("response", (message) => {
      if (Number(message.statusCode) < 300) return resolve(new Response(message, signal));
      refusal(message).then(reject).finally(() => outgoing.writableEnded || outgoing.destroy());
    });
    if (isWhole(body)) return void outgoing.end(body);
    const source = Readable.from(body, { objectMode: false });
    outgoing.on("close", () => source.destroy());
    source.on("error", (error) => {
      reject(error); // It is the caller's own, and must not pass for a broken connection.
      outgoing.destroy();
    });
    source.pipe(outgoing);
  });
}

/** One sandbox at the gateway. */
export class Front {
  #url;
  #base;
  #route;
  /** @type {string | undefined} */
  #token;

  /** @param {string} url The sandbox's URL for MCP. */
  constructor(url) {
    const { origin, pathname, search } = new URL(url);
    const at = pathname.indexOf("/mcp/");
    this.#url = url;
    this.#base = origin + pathname.slice(0, at);
    this.#route = pathname.slice(at + "/mcp/".length) + search;
  }

  /**
   * Calls the gateway's API with the caller's own token.
   * @param {string} action @param {object} body @param {{headers?: Record<string, string>, signal?: AbortSignal}} [options]
   */
  async api(action, body, { headers, signal } = {}) {
    const route = action === "search" ? this.#route.split("/").slice(0, 2).join("/") : this.#route;
    const response = await exchange("POST", `${this.#base}/api/${action}/${route}`, { ...headers, ...authHeaders() }, { body: JSON.stringify(body), signal });
    return response.json();
  }

  /** Creates the sandbox with settings, and waits for it. @param {object} body @param {Record<string, string>} headers @param {number} timeout */
  async acquire(body, headers, timeout) {
    const signal = AbortSignal.timeout(Math.min(Math.ceil(timeout * 1000), 2 ** 31 - 1));
    let status = "the gateway has not answered";
    while (!signal.aborted) {
      try {
        return void (await this.api("acquire", body, { headers, signal }));
      } catch (error) {
        if (signal.aborted) break;
        if (!(error instanceof NotReady || error instanceof Interrupted)) throw error;
        status = error.message;
        await sleep(500, undefined, { signal }).catch(() => {});
      }
    }
    throw new NotReady(`the sandbox is not ready after ${timeout} seconds: ${status}`, "NotReady");
  }

  forgetToken() {
    this.#token = undefined;
  }

  /** Also resumes a suspended sandbox. It never creates one. @param {AbortSignal} [signal] */
  async #renewToken(signal) {
    const { token } = await new Front(mustExist(this.#url)).api("acquire", { issueToken: true }, { signal });
    return (this.#token = String(token));
  }

  /**
   * Sends a request to the sandbox, once. A body that cannot be sent again gets a new token first.
   * @param {string} method @param {string} path @param {Request} [request]
   */
  async open(method, path, request = {}) {
    const url = `${this.#base}${path}?${new URLSearchParams(request.query)}`;
    const headers = { "Content-Type": request.type ?? "application/json", "Omnia-Accept-Notice": "true" };
    const send = (/** @type {string} */ token) => exchange(method, url, { ...headers, "X-Access-Token": token }, request);
    if (this.#token && isWhole(request.body)) {
      try {
        return await send(this.#token);
      } catch (error) {
        if (!(error instanceof SandboxError && staleToken.includes(error.reason))) throw error;
      }
    }
    return send(await this.#renewToken(request.signal));
  }

  /** Makes a unary call of Connect RPC. @param {string} procedure @param {object} message */
  async call(procedure, message) {
    return (await this.open("POST", procedure, { body: JSON.stringify(message) })).json();
  }

  /**
   * Yields the messages of a stream of Connect RPC.
   * @param {string} procedure @param {object} message @param {AbortSignal} [signal]
   * @returns {AsyncGenerator<any, void>}
   */
  async *stream(procedure, message, signal) {
    const body = Buffer.concat([Buffer.alloc(5), Buffer.from(JSON.stringify(message))]);
    body.writeUInt32BE(body.length - 5, 1);
    const response = await this.open("POST", procedure, { body, type: "application/connect+json", signal });
    try {
      for (;;) {
        const header = await response.readExactly(5);
        const received = parse(await response.readExactly(header.readUInt32BE(1)));
        if (header[0] && received.error) throw toolError(received.error);
        if (header[0]) return;
        yield received;
      }
    } finally {
      response.close();
    }
  }
}
