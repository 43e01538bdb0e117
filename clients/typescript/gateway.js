// Settings and MCP over HTTP. Unlike fetch, node:http says whether a connection was made, and can bypass the process's proxy.
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { Ended, Forbidden, Interrupted, Limit, NotReady, SandboxError, ToolError } from "./errors.js";
import { describe } from "./proxies.js";

const defaultGateway = "http://sandbox-gateway.sandbox-system:8080";
const namespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";
const protocolVersion = "2026-07-28";
const connectMs = 10_000;
// The gateway sends a comment every 30 seconds, so a connection that is silent for this long is dead.
const silenceMs = 120_000;
const maxErrorLength = 64 << 10;

/** @type {Record<number, string>} */
const statusReasons = {
  400: "BadRequest", 401: "Unauthorized", 403: "Forbidden", 404: "NotFound", 413: "RequestEntityTooLarge",
  429: "TooManyRequests", 503: "NotReady",
};

/** @type {[typeof SandboxError, RegExp][]} */
const errorClasses = [
  [NotReady, /^(NotReady|Unreachable)$/],
  [Limit, /^(Max.*|TooManyRequests)$/],
  [Ended, /^(SandboxEnded|SandboxFailed)$/],
  [Forbidden, /^(Forbidden|Unauthorized|DelegationRefused|MountNotGranted|MountNotPermitted|SandboxesDisabled)$/],
  [Interrupted, /^Interrupted$/],
  [ToolError, /^ToolError$/],
];

/** @param {string} reason @param {string} message @param {{cause?: unknown, retryAfter?: number}} [options] */
export function errorFor(reason, message, options) {
  const kind = errorClasses.find(([, reasons]) => reasons.test(reason))?.[0] ?? SandboxError;
  return new kind(message, reason, options);
}

/** @param {unknown} cause */
export const interrupted = (cause) => errorFor("Interrupted", `no result arrived (${cause}): the call may have run in part or in full`, { cause });

/** @param {{message: string, data?: {reason?: string}}} error */
const rpcError = (error) => errorFor(error.data?.reason ?? "ProtocolError", error.message);

/** Returns undefined if the action throws. @template T @param {() => T} action */
export function optional(action) {
  try {
    return action();
  } catch {
    return undefined;
  }
}

/** @param {Record<string, string | undefined>} values */
export const withoutEmpty = (values) => Object.fromEntries(Object.entries(values).flatMap(([name, value]) => (value ? [[name, value.trim()]] : [])));

/** Reads the token anew, because projected tokens rotate. */
function token() {
  const file = process.env.OMNIA_SANDBOX_TOKEN_FILE;
  let value;
  try {
    value = (file ? readFileSync(file, "utf8") : (process.env.OMNIA_SANDBOX_TOKEN ?? "")).trim();
  } catch (cause) {
    throw errorFor("Configuration", `reading OMNIA_SANDBOX_TOKEN_FILE: ${cause}`, { cause });
  }
  if (/^\S+$/.test(value)) return value;
  throw errorFor("Configuration", "give a token for the audience sandbox-gateway: set OMNIA_SANDBOX_TOKEN_FILE or OMNIA_SANDBOX_TOKEN");
}

export const authHeaders = () => ({ Authorization: `Bearer ${token()}` });

function defaultNamespace() {
  const namespace = process.env.OMNIA_SANDBOX_NAMESPACE || optional(() => readFileSync(namespaceFile, "utf8").trim());
  if (namespace) return namespace;
  const claims = token().split(".")[1];
  const subject = String(optional(() => JSON.parse(Buffer.from(claims, "base64url").toString()).sub));
  if (subject.startsWith("system:serviceaccount:")) return subject.split(":")[2];
  throw errorFor("Configuration", "the namespace is not known: give namespace, or set OMNIA_SANDBOX_NAMESPACE");
}

/**
 * @param {string} runtime
 * @param {string} session
 * @param {{sandbox?: string, namespace?: string, instance?: string, port?: string, path?: string, transport?: string}} options
 */
export function sandboxUrl(runtime, session, { sandbox, namespace, instance, port, path, transport }) {
  const gateway = process.env.OMNIA_SANDBOX_GATEWAY || defaultGateway;
  if (!/^https?:\/\//.test(gateway)) throw errorFor("Configuration", `OMNIA_SANDBOX_GATEWAY is "${gateway}": give a URL like ${defaultGateway}`);
  const names = [namespace || defaultNamespace(), runtime, session, ...(sandbox ? [sandbox] : [])];
  // A name like ".." would address another session.
  if (!names.every((name) => name && /^[a-z0-9]/i.test(name))) {
    throw errorFor("Configuration", `namespace, runtime, session and sandbox must begin with a letter or digit: got ${JSON.stringify(names)}`);
  }
  const url = new URL(`${gateway.replace(/\/+$/, "")}/mcp/${names.map(encodeURIComponent).join("/")}`);
  url.search = new URLSearchParams(withoutEmpty({ instance, port, path, transport })).toString();
  return url.href;
}

/** @param {string} url */
export const mustExist = (url) => `${url}${url.includes("?") ? "&" : "?"}mustExist=true`;

/**
 * @typedef {object} RequestOptions
 * @property {Record<string, string | undefined>} [headers]
 * @property {(stream: string | undefined, text: string) => unknown} [onProgress]
 * @property {AbortSignal} [signal]
 * @property {number} [deadline] By performance.now().
 */

/**
 * Sends one MCP request, once, and returns its result.
 * @param {string} url @param {string} method @param {object} params @param {RequestOptions} options
 */
export async function request(url, method, params, { headers, onProgress, signal, deadline = Infinity }) {
  const _meta = {
    "io.modelcontextprotocol/protocolVersion": protocolVersion,
    "io.modelcontextprotocol/clientCapabilities": {},
    progressToken: onProgress && "progress",
    ...(method === "tools/call" && { "sandbox.omnia/fullOutput": true }), // A class's limit of output is meant for models.
  };
  const allHeaders = withoutEmpty({
    "Content-Type": "application/json", Accept: "application/json, text/event-stream",
    "MCP-Protocol-Version": protocolVersion, "Mcp-Method": method, ...headers,
  });
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params: { ...params, _meta } });
  if (performance.now() >= deadline) throw interrupted("timed out");
  const ending = new AbortController();
  const end = () => ending.abort();
  const timer = setTimeout(end, Math.min(Math.ceil(deadline - performance.now()), 2 ** 31 - 1));
  signal?.addEventListener("abort", end);
  try {
    signal?.throwIfAborted();
    for await (const message of messages(await send("POST", url, allHeaders, ending.signal, body))) {
      if (message.error) throw rpcError(message.error);
      if (message.result) return message.result;
      if (message.method === "notifications/progress") await onProgress?.(message.params._meta?.stream, message.params.message ?? "");
    }
    throw interrupted("the response ended early");
  } catch (error) {
    if (signal?.aborted) throw signal.reason;
    throw ending.signal.aborted ? interrupted("timed out") : error;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", end);
  }
}

/** Always names the instance, because a URL with neither sandbox nor instance would release the whole session. @param {string} url */
export async function release(url) {
  const target = new URL(url);
  if (!target.searchParams.has("instance")) target.searchParams.set("instance", "default");
  (await send("DELETE", target.href, {}, AbortSignal.timeout(30_000))).destroy();
}

/**
 * Returns a successful response. Each request has a new connection: a stale one would leave open whether the request arrived.
 * @param {string} method @param {string} url @param {Record<string, string>} headers @param {AbortSignal} [signal] @param {string} [body]
 * @returns {Promise<http.IncomingMessage>}
 */
function send(method, url, headers, signal, body) {
  return new Promise((resolve, reject) => {
    const secure = url.startsWith("https:");
    const { request, Agent } = secure ? https : http;
    const outgoing = request(url, { method, headers: { ...headers, ...authHeaders() }, agent: new Agent(), timeout: connectMs, signal });
    let connected = false;
    outgoing.on("socket", (socket) => socket.once(secure ? "secureConnect" : "connect", () => {
      connected = true;
      socket.setTimeout(silenceMs);
    }));
    outgoing.on("timeout", () => outgoing.destroy(new Error("timed out")));
    outgoing.on("error", (cause) => reject(connected ? interrupted(cause) : connectError(url, cause)));
    outgoing.on("response", (response) => (Number(response.statusCode) < 300 ? resolve(response) : httpError(response).then(reject)));
    outgoing.end(body);
  });
}

/** @param {string} url @param {NodeJS.ErrnoException} cause */
export function connectError(url, cause) {
  const reason = /ENOTFOUND|CERT|UNABLE_TO_VERIFY/.test(cause.code ?? "") ? "Configuration" : "Unreachable";
  return errorFor(reason, `connecting to the gateway at ${new URL(url).host}: ${cause.message || cause.code}; check OMNIA_SANDBOX_GATEWAY`, { cause });
}

/** @param {http.IncomingMessage} response */
async function httpError(response) {
  const body = await errorText(response);
  const json = optional(() => JSON.parse(body));
  if (json?.jsonrpc && json.error) return rpcError(json.error);
  return statusError(response, body);
}

/**
 * Returns the beginning of an error's body, which may be endless, or may break off.
 * @param {http.IncomingMessage} response
 */
export async function errorText(response) {
  let body = "";
  try {
    for await (const piece of response.setEncoding("utf8")) {
      body += piece;
      if (body.length > maxErrorLength) break;
    }
  } catch {
    // The status says enough.
  }
  return body.trim();
}

/**
 * Returns the error for a response that names no reason.
 * @param {http.IncomingMessage} response @param {string} body
 */
export function statusError(response, body) {
  const status = Number(response.statusCode);
  const message = describe(response, body);
  const retryAfter = response.headers["retry-after"];
  // These are not the gateway's. A proxy may have passed the request on.
  if (status === 408 || status === 499) return interrupted(message);
  if (status >= 500 && !(status === 503 && retryAfter)) return interrupted(message);
  return errorFor(statusReasons[status] ?? "ProtocolError", message, { retryAfter: Number(retryAfter) || undefined });
}

/** Yields the messages of a response, and closes it when the caller stops. @param {http.IncomingMessage} response */
async function* messages(response) {
  try {
    if (response.headers["content-type"]?.startsWith("application/json")) {
      yield JSON.parse(await text(response));
      return;
    }
    let partialLine = "";
    let data = "";
    for await (const chunk of response.setEncoding("utf8")) {
      const lines = chunk.split("\n");
      lines[0] = partialLine + lines[0];
      partialLine = lines.pop();
      for (const line of lines) {
        if (line.startsWith("data:")) {
          data += line.slice("data:".length);
        } else if (!line.trim() && data.trim()) {
          yield JSON.parse(data);
          data = "";
        }
      }
    }
  } catch (cause) {
    throw interrupted(cause);
  }
}
