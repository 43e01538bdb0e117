// MCP over HTTP, and the errors that the gateway's answers stand for.
import { text } from "node:stream/consumers";
import {
  Ended, Forbidden, ImageNotFound, Interrupted, Limit, Lost, NotReady, SandboxError, SnapshotFailed, SnapshotNotFound,
  ToolError,
} from "./errors.js";
import { describe } from "./proxies.js";

const protocolVersion = "2026-07-28";
// With this header, the gateway refuses a request if the sandbox has lost files since. Its refusal has the new ID.
export const filesHeader = "omnia-files-id";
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
  [Forbidden, /^(SettingNotPermitted|FullRootNotAllowed|ProjectProtected|HostsNotPermitted|VolumeNotAllowed)$/],
  [Lost, /^Lost$/],
  [ImageNotFound, /^ImageNotFound$/],
  [SnapshotNotFound, /^SnapshotNotFound$/],
  [SnapshotFailed, /^SuspensionFailed$/],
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

/** @param {string} url */
export const mustExist = (url) => `${url}${url.includes("?") ? "&" : "?"}mustExist=true`;

/** @typedef {import("./transport.js").Transport} Transport */
/** @typedef {import("node:http").IncomingMessage} IncomingMessage */

/**
 * @typedef {object} RequestOptions
 * @property {Record<string, string | undefined>} [headers]
 * @property {(text: string) => unknown} [onProgress]
 * @property {AbortSignal} [signal]
 */

/**
 * Sends one MCP request, once, and returns its result.
 * @param {Transport} transport @param {string} url @param {string} method @param {object} params
 * @param {RequestOptions} options
 */
export async function request(transport, url, method, params, { headers, onProgress, signal }) {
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
  let result;
  try {
    // The response is read to its end, so that its connection can be used again.
    for await (const message of messages(await send(transport, "POST", url, { headers: allHeaders, body, signal }))) {
      if (message.error) throw rpcError(message.error);
      result ??= message.result;
      if (message.method === "notifications/progress") await onProgress?.(message.params.message ?? "");
      signal?.throwIfAborted();
    }
  } catch (error) {
    if (!result) throw error;
  }
  if (!result) throw interrupted("the response ended early");
  return result;
}

/**
 * Calls a tool with mustExist, so that a program never continues in a new, empty sandbox.
 * @param {import("./front.js").Front} front @param {string} name @param {object} args @param {RequestOptions} options
 * @returns {Promise<import("./index.js").ToolResult>}
 */
export async function call({ transport, url, files }, name, args, options) {
  const named = { ...options, headers: { "Mcp-Name": name, ...(files.id && { [filesHeader]: files.id }) } };
  const result = await request(transport, mustExist(url), "tools/call", { name, arguments: args }, named);
  if (!result.isError) return result;
  files.id = result._meta?.["sandbox.omnia/filesID"] ?? files.id;
  const message = result.content?.flatMap((/** @type {{text?: string}} */ part) => part.text ?? []).join("\n");
  throw errorFor(result._meta?.["sandbox.omnia/reason"] ?? "ToolError", message);
}

/**
 * Always names the instance, because a URL with neither sandbox nor instance would release the whole session.
 * @param {import("./front.js").Front} front
 */
export async function release({ transport, url }) {
  const target = new URL(url);
  if (!target.searchParams.has("instance")) target.searchParams.set("instance", "default");
  const signal = AbortSignal.timeout(30_000);
  const response = await send(transport, "DELETE", target.href, { signal, idempotent: true }).catch((error) => {
    throw signal.aborted ? interrupted("timed out") : error;
  });
  response.resume();
}

/**
 * Returns a successful response.
 * @param {Transport} transport @param {string} method @param {string} url
 * @param {import("./transport.js").Request} request
 */
async function send(transport, method, url, request) {
  const headers = { ...request.headers, ...transport.settings.authHeaders() };
  const response = await transport.send(method, url, { ...request, headers });
  if (Number(response.statusCode) >= 300) throw await httpError(response);
  return response;
}

/** @param {IncomingMessage} response */
async function httpError(response) {
  const body = await errorText(response);
  const json = optional(() => JSON.parse(body));
  if (json?.jsonrpc && json.error) return rpcError(json.error);
  return statusError(response, body);
}

/**
 * Returns the beginning of an error's body, which may be endless, or may break off.
 * @param {IncomingMessage} response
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
 * @param {IncomingMessage} response @param {string} body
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

/** Yields the messages of a response, and closes it when the caller stops. @param {IncomingMessage} response */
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
