// HTTP with kept-alive connections. Unlike fetch, node:http reports whether a connection was made, follows no
// redirect, and can bypass the process's proxy.
import http from "node:http";
import https from "node:https";
import { Socket } from "node:net";
import { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { errorFor, interrupted } from "./gateway.js";
import { misconfigured, Settings } from "./settings.js";
import { requestTo, tunnelAgent } from "./tunnel.js";

const connectMs = 10_000;
// Streams have a message at least every 30 seconds, so a connection that is silent for this long is dead.
const silenceMs = 120_000;
// An idle connection is kept only for this long, so that no proxy closes it just as a request is sent.
const agentOptions = { keepAlive: true, timeout: 2000 };

/** @typedef {Uint8Array | string | AsyncIterable<Uint8Array | string>} Body */
/**
 * @typedef {object} Request
 * @property {Record<string, string>} [headers]
 * @property {Body} [body]
 * @property {AbortSignal} [signal]
 * @property {boolean} [idempotent] It may be sent again if a reused connection closes without an answer.
 */

/** @param {Body | undefined} body @returns {body is Uint8Array | string | undefined} */
export const isWhole = (body) => body === undefined || typeof body === "string" || body instanceof Uint8Array;

/** The connections of one Client. Idle ones do not keep a program from exiting. */
export class Transport {
  #plain = new http.Agent(agentOptions);
  /** By the proxy that they tunnel through, if any. @type {Map<string | undefined, https.Agent>} */
  #secure = new Map();
  #closed = false;

  /** @param {Settings} settings */
  constructor(settings) {
    this.settings = settings;
  }

  /**
   * Sends a request, and returns the response whatever its status is. The caller reads it to its end, or destroys it.
   * @param {string} method @param {string} url @param {Request} request
   * @returns {Promise<http.IncomingMessage>}
   */
  async send(method, url, request) {
    const { headers, body, signal, idempotent } = request;
    const proxy = this.settings.proxy();
    // Many proxies allow a tunnel only to the port of HTTPS, so they get any other request to forward.
    const forwarder = url.startsWith("https:") ? undefined : proxy;
    const secure = (forwarder?.href ?? url).startsWith("https:");
    const agent = secure ? this.#secureAgent(forwarder ? undefined : proxy) : this.#plain;
    await dropStaleConnections(agent);
    signal?.throwIfAborted();
    if (this.#closed) throw misconfigured("the Client is closed: close it after its sandboxes have been released");
    const options = { method, headers, agent, timeout: connectMs };
    const outgoing = forwarder
      ? requestTo(forwarder, new URL(url).host, { ...options, path: new URL(url).href })
      : (secure ? https : http).request(url, options);
    if (forwarder) outgoing.shouldKeepAlive = false; // Some proxies forward only one request, and do not say so.
    // With the option signal, an abort after the response has arrived can be an uncaught error of its socket.
    const cancel = () => outgoing.destroy();
    signal?.addEventListener("abort", cancel);
    outgoing.on("close", () => signal?.removeEventListener("abort", cancel));
    let connected = false;
    const onConnect = () => {
      connected = true;
      outgoing.setTimeout(silenceMs);
    };
    outgoing.on("socket", (socket) => {
      // Bun 1.3 has no real socket and reports no connection, so any request may have been sent.
      if (outgoing.reusedSocket || !(socket instanceof Socket)) onConnect();
      else socket.setTimeout(connectMs).once(secure ? "secureConnect" : "connect", onConnect);
    });
    outgoing.on("timeout", () => outgoing.destroy(new Error("timed out")));

    const outcome = await exchange(outgoing, body);
    if (outcome instanceof http.IncomingMessage) return outcome;
    signal?.throwIfAborted();
    if (!connected) throw this.#connectError(url, outcome);
    const wasClosed = outgoing.reusedSocket && (outcome.code === "ECONNRESET" || outcome.code === "EPIPE");
    if (wasClosed && idempotent) return this.send(method, url, request);
    throw interrupted(outcome);
  }

  close() {
    this.#closed = true;
    this.#plain.destroy();
    for (const agent of this.#secure.values()) agent.destroy();
  }

  /** @param {URL} [proxy] */
  #secureAgent(proxy) {
    let agent = this.#secure.get(proxy?.href);
    if (!agent) {
      const options = { ...agentOptions, ca: this.settings.ca() };
      agent = proxy ? tunnelAgent(proxy, options, connectMs) : new https.Agent(options);
      this.#secure.set(proxy?.href, agent);
    }
    return agent;
  }

  /** @param {string} url @param {NodeJS.ErrnoException} cause */
  #connectError(url, cause) {
    const { code = "" } = cause;
    const untrusted = /CERT|UNABLE_TO_VERIFY/.test(code);
    const reason = untrusted || ["ENOTFOUND", "PROXY_REFUSED"].includes(code) ? "Configuration" : "Unreachable";
    let route = `connecting to the gateway at ${new URL(url).host}`;
    let remedy = `check ${this.settings.urlSetting}${untrusted ? ", and caFile or NODE_EXTRA_CA_CERTS" : ""}`;
    const proxy = this.settings.proxy();
    if (proxy) {
      route += ` through the proxy ${proxy.origin}`;
      remedy += `, and ${this.settings.proxySetting}`;
    }
    return errorFor(reason, `${route}: ${cause.message || code}; ${remedy}`, { cause });
  }
}

/**
 * Once a request has been written to a connection that the other side had closed, nobody can tell whether it ran. A
 * busy program has not yet seen such a close, or the idle timeout, so the event loop first gets one whole round.
 * @param {http.Agent} agent
 */
async function dropStaleConnections(agent) {
  if (!Object.keys(agent.freeSockets).length) return;
  await nextTurn();
  await nextTurn();
  for (const socket of Object.values(agent.freeSockets).flat()) {
    if (!socket?.readable) socket?.destroy();
  }
}

/**
 * Writes the body, and returns the response or the connection's error. It throws only the error of the body's source,
 * which is the caller's own and must not pass for a broken connection.
 * @param {http.ClientRequest} outgoing @param {Body | undefined} body
 * @returns {Promise<http.IncomingMessage | NodeJS.ErrnoException>}
 */
function exchange(outgoing, body) {
  return new Promise((resolve, reject) => {
    outgoing.on("error", resolve);
    outgoing.on("response", (response) => {
      // A refusal may come before the whole body has been sent.
      response.on("close", () => outgoing.writableFinished || outgoing.destroy());
      resolve(response);
    });
    if (isWhole(body)) {
      outgoing.end(body);
      return;
    }
    const source = Readable.from(body, { objectMode: false });
    outgoing.on("close", () => source.destroy());
    source.on("error", (error) => {
      reject(error);
      outgoing.destroy();
    });
    source.pipe(outgoing);
  });
}

const defaultTransport = new Transport(new Settings({}));

/**
 * Each Client's transport is kept here, so that it is not part of the published types.
 * @type {WeakMap<object, Transport>}
 */
export const transports = new WeakMap();

/** @param {object} [client] */
export function transportOf(client) {
  const transport = client ? transports.get(client) : defaultTransport;
  if (!transport) throw new TypeError("client is not a Client: give new Client(...) or await Client.fromKubeconfig()");
  return transport;
}
