// The gateway's routes beside MCP: its API for one sandbox, and the streams that the sandbox's own token opens.
import { retry } from "./attempts.js";
import { acceptsHosts, unconfirmed } from "./choices.js";
import { Ended, Interrupted, Limit, Lost, NotReady, SandboxError, ToolError } from "./errors.js";
import { call, errorFor, errorText, filesHeader, interrupted, mustExist, optional, statusError } from "./gateway.js";
import { wrongOption } from "./options.js";
import { parse, Response } from "./response.js";
import { isWhole, transportOf } from "./transport.js";
import { together, Wait } from "./wait.js";

// The gateway gives these reasons before it has passed a request on. A new token may cure them.
const staleToken = ["Unauthorized", "Suspended", "SandboxEnded"];
// The routes of these actions end with the runtime.
const runtimeActions = ["search", "snapshots", "delete-snapshot", "build", "build-progress", "find-upload", "outcome"];
// How long a call that has broken off waits to learn whether its sandbox has restarted.
const lossCheckMs = 30_000;
// After refusing a larger request, the gateway may reset the connection before its answer has been read.
const maxRefusedBytes = 128 << 10;
const noRoute = "the gateway or this sandbox's tool server is too old for this call: upgrade, and create a new sandbox";
/** @type {Record<string, string>} */
const toolReasons = { 404: "NotFound", not_found: "NotFound", 409: "Conflict", already_exists: "AlreadyExists" };
// The stream of a watch reports its error without an errno.
/** @type {Record<string, string>} */
const watchCodes = { not_found: "ENOENT", permission_denied: "EACCES" };

/** @typedef {import("node:http").IncomingMessage} IncomingMessage */
/**
 * @typedef {{code: string | number, message: string, errno?: unknown, reason?: unknown}} Failure
 * An error of the tool server.
 */
/**
 * @typedef {{token: string, fullRoot?: boolean, user?: string}} Grant
 * A sandbox's token, and the users that it may name.
 */
/**
 * @typedef {object} CallOptions
 * @property {AbortSignal} [signal]
 * @property {boolean} [idempotent] A GET always is.
 * @property {boolean} [oneReason] Every error of the tool server is a ToolError with the reason "ToolError", as the
 *   errors of the MCP tools are.
 */
/** @typedef {import("./transport.js").Body} Body */
/** @typedef {CallOptions & {query?: Record<string, string>, body?: Body, type?: string}} Request */

/** @param {Failure} failure @param {string} path The route that has failed. @param {CallOptions} options */
function toolError({ code, message, errno, reason }, path, { oneReason }) {
  if (code === "unavailable") return new Interrupted(message, "Interrupted"); // The sandbox is ending.
  if (reason === "UnknownUser") return new ToolError(message, reason);
  if (!oneReason && (code === 429 || code === "resource_exhausted")) return errorFor("TooManyRequests", message);
  if (!oneReason && code === "data_loss") return new Interrupted(message, "Interrupted");
  const error = new ToolError(message, (!oneReason && toolReasons[code]) || "ToolError");
  if (typeof errno === "string") error.code = errno;
  else if (path.endsWith("/WatchDir")) error.code = watchCodes[code];
  return error;
}

/**
 * Reads an error. Only the gateway's own have the header Omnia-Reason.
 * @param {IncomingMessage} message @param {string} path @param {CallOptions} options
 */
async function refusal(message, path, options) {
  const text = await errorText(message);
  const body = optional(() => JSON.parse(text));
  const reason = message.headers["omnia-reason"];
  if (typeof body?.message === "string" && (reason || body.code !== undefined)) {
    if (!reason) return toolError(body, path, options);
    return errorFor(String(reason), body.message, { retryAfter: Number(message.headers["retry-after"]) || undefined });
  }
  if (message.statusCode !== 404) {
    const fromSandbox = message.headers["content-security-policy"] === "sandbox";
    return fromSandbox ? interrupted(`HTTP ${message.statusCode}`) : statusError(message, text);
  }
  return new SandboxError(noRoute, "Unsupported");
}

/** @param {string} user */
function cannotSwitch(user) {
  const remedy = "leave user out, or use a class with fullRoot (kubectl sandbox init --full-root writes one)";
  return new SandboxError(`this sandbox cannot run anything as "${user}": ${remedy}`, "UserUnsupported");
}

/** One sandbox at the gateway. */
export class Front {
  #base;
  #route;
  /** All copies of a front share it. @type {{current?: Grant, renewal?: Promise<Grant>}} */
  #grants = {};
  /** @type {string | undefined} */
  #user;
  /** A sandbox without these settings is not this one. @type {import("./choices.js").Choices} */
  choices = {};
  /** @type {import("./choices.js").KnownHosts | undefined} */
  hosts;
  /** If it is set, only this start of the tool server serves requests. @type {string | undefined} */
  bootId;
  failOnLoss = false;
  /** The ID of the files that a Sandbox object assumes. All copies of its front share it. @type {{id?: string}} */
  files = {};
  /** With failOnLoss, the other members of its group by name. @type {[string, Front][]} */
  others = [];

  /** @param {string} url The sandbox's URL for MCP. */
  constructor(url, transport = transportOf()) {
    const { origin, pathname, search } = new URL(url);
    const at = pathname.indexOf("/mcp/");
    this.url = url;
    this.transport = transport;
    this.#base = origin + pathname.slice(0, at);
    this.#route = pathname.slice(at + "/mcp/".length) + search;
  }

  /** Returns a front whose requests run as a user. Without one, the class decides. @param {string | undefined} user */
  asUser(user) {
    if (user === undefined) return this;
    if (typeof user !== "string" || !user) throw wrongOption("user", user, 'a user of the image, such as "root"');
    const front = this.#copy();
    front.#user = user;
    return front;
  }

  /** Returns a new front for the sandbox of the same name in another session. @param {string} session */
  inSession(session) {
    const route = this.#route.replace(/^([^/]+\/[^/]+\/)[^/?]+/, (_, runtime) => runtime + session);
    return new Front(`${this.#base}/mcp/${route}`, this.transport);
  }

  /** Returns a front that reaches only the tool server that runs now. */
  async untilRestart() {
    const front = this.#copy();
    front.bootId ??= await this.currentBootId();
    return front;
  }

  #copy() {
    const front = new Front(this.url, this.transport);
    front.#grants = this.#grants;
    front.choices = this.choices;
    front.hosts = this.hosts;
    front.bootId = this.bootId;
    front.failOnLoss = this.failOnLoss;
    front.files = this.files;
    front.others = this.others;
    return front;
  }

  /**
   * Calls the gateway's API with the caller's own token. All its actions are idempotent.
   * @param {string} action @param {object} body
   * @param {{headers?: Record<string, string>, signal?: AbortSignal}} [options]
   */
  async api(action, body, { headers, signal } = {}) {
    const route = runtimeActions.includes(action) ? this.#route.split("/").slice(0, 2).join("/") : this.#route;
    const response = await this.#send("POST", `/api/${action}/${route}`, {
      headers: { ...headers, ...this.transport.settings.authHeaders() },
      body: JSON.stringify(body),
      signal,
      idempotent: true,
    });
    return response.json();
  }

  /**
   * Sends the files of a build, with the token that the action find-upload has returned.
   * @param {string} token @param {Body} body @param {number} size @param {AbortSignal} [signal]
   */
  async upload(token, body, size, signal) {
    const request = { headers: { "Content-Length": String(size) }, body, signal };
    await (await this.#send("PUT", `/api/upload?${new URLSearchParams({ token })}`, request)).json();
  }

  /** Returns the items of all pages of a search. @param {string} action @param {object} query */
  async pages(action, query) {
    const items = [];
    /** @type {string | undefined} */
    let next;
    do {
      const page = await retry(() => this.api(action, { ...query, continue: next }));
      items.push(...(page.items ?? []));
      next = page.continue;
    } while (next);
    return items;
  }

  forgetToken() {
    this.#grants.current = undefined;
  }

  /**
   * Calls a tool over MCP, which knows neither choices nor boot IDs.
   * @param {string} name @param {object} args @param {import("./gateway.js").RequestOptions} options
   */
  async callTool(name, args, options) {
    const { signal } = options;
    await this.checkUnchanged(signal);
    const result = await call(this, name, args, options).catch(async (error) => {
      throw await this.#lossOr(error, signal);
    });
    await this.checkGroupAfterwards(signal);
    if (this.failOnLoss) await this.currentBootId(signal);
    return result;
  }

  /**
   * Throws Ended if the sandbox no longer has its choices, and with failOnLoss Lost if it has restarted.
   * @param {AbortSignal} [signal]
   */
  async checkUnchanged(signal, { resume = true } = {}) {
    if (Object.keys(this.choices).length || this.hosts) {
      if (resume) await this.acquire({}, signal);
      else this.#confirm(await this.api("info", {}, { signal }));
    }
    if (this.failOnLoss) await this.currentBootId(signal);
  }

  /** @param {AbortSignal} [signal] */
  async currentBootId(signal) {
    const response = await this.open("GET", "/health", { signal });
    await response.json();
    const bootId = response.headers["omnia-boot-id"];
    if (bootId) return String(bootId);
    throw new SandboxError("the response lacks the header Omnia-Boot-Id: have your proxy pass it on", "ProtocolError");
  }

  /**
   * Throws Lost if another member has restarted. It asks each, because the server learns of that later.
   * @param {AbortSignal} [signal]
   */
  async #checkGroup(signal) {
    if (!this.others.length) return;
    await together(
      this.others.map(([name, other]) => async (signal) => {
        const alone = other.#copy();
        alone.others = [];
        const wait = new Wait(`group's member ${name}`, { timeout: lossCheckMs / 1000, signal });
        await wait
          .repeat((signal) => alone.currentBootId(signal))
          .catch((error) => {
            if (!(error instanceof Lost)) throw error;
            throw new Lost(`member ${name} has restarted or got a new pod: create a new group`, "Lost");
          });
      }),
      signal,
    );
  }

  /** It throws no error that would let the caller believe that a call has not run. @param {AbortSignal} [signal] */
  async checkGroupAfterwards(signal) {
    await this.#checkGroup(signal).catch((error) => {
      throw error instanceof NotReady || error instanceof Limit ? interrupted(error) : error;
    });
  }

  /**
   * Returns the error, or with failOnLoss the loss that has or may have caused it. It resumes no sandbox.
   * @param {unknown} error @param {AbortSignal} [signal]
   */
  async #lossOr(error, signal) {
    const grant = this.#grants.current;
    const suspect = error instanceof Interrupted || error instanceof ToolError;
    if (!this.failOnLoss || !grant || !suspect || signal?.aborted) return error;
    try {
      await (await this.#sendWith(grant, "GET", "/health", { signal: AbortSignal.timeout(lossCheckMs) })).json();
      await this.#checkGroup();
    } catch (found) {
      if (found instanceof Lost || found instanceof Ended) return found;
      if (found instanceof SandboxError && found.reason === "Suspended") return this.#lost();
      return new Interrupted(error.message, "Interrupted", { cause: found });
    }
    return error;
  }

  #lost() {
    const message = "the sandbox has restarted or got a new pod, so its processes";
    if (!this.failOnLoss) return new ToolError(`${message} are gone`, "NotFound");
    return new Lost(`${message} and its files outside of volumes are gone: create a new sandbox`, "Lost");
  }

  /**
   * Resumes a suspended sandbox, and never creates one. Somebody else may have, with the same session.
   * @param {object} body @param {AbortSignal} [signal]
   */
  async acquire(body, signal) {
    return this.#confirm(await new Front(mustExist(this.url), this.transport).api("acquire", body, { signal }));
  }

  /** @param {any} answer */
  #confirm(answer) {
    if (this.hosts && !acceptsHosts(this.hosts, answer)) {
      throw new Ended("the session has a new sandbox with other hosts: create a new sandbox", "SandboxEnded");
    }
    const option = unconfirmed(this.choices, answer);
    if (!option) return answer;
    const message = `the session's sandbox no longer has the ${option} setting that this one was created with`;
    throw new Ended(`${message}: create a new sandbox`, "SandboxEnded");
  }

  /** Calls at once share a token, but not a failure. @param {AbortSignal} [signal] @returns {Promise<Grant>} */
  async #renew(signal) {
    const grants = this.#grants;
    const shared = grants.renewal && (await untilAborted(grants.renewal, signal));
    if (shared) return shared;
    const own = this.acquire({ issueToken: true }, signal).then(({ token, info }) => {
      return { token: String(token), fullRoot: info?.fullRoot, user: info?.user };
    });
    grants.renewal = own;
    try {
      return (grants.current = await own);
    } finally {
      grants.renewal = undefined;
    }
  }

  /**
   * Sends a request to the sandbox, once. A large body, or one that cannot be sent again, gets a new token first.
   * @param {string} method @param {string} path @param {Request} [request]
   */
  async open(method, path, request = {}) {
    const send = (/** @type {Grant} */ grant) => {
      const username = this.#user;
      if (username && !grant.fullRoot && username !== grant.user) throw cannotSwitch(username);
      const query = { ...request.query, ...(username && { username }) };
      return this.#sendWith(grant, method, path, { ...request, query }).catch(async (error) => {
        throw error instanceof Interrupted ? await this.#lossOr(error, request.signal) : error;
      });
    };
    await this.#checkGroup(request.signal);
    const grant = this.#grants.current;
    if (grant && isWhole(request.body) && Buffer.byteLength(request.body ?? "") <= maxRefusedBytes) {
      try {
        return await send(grant);
      } catch (error) {
        if (!(error instanceof SandboxError && staleToken.includes(error.reason))) throw error;
      }
    }
    return send(await this.#renew(request.signal));
  }

  /** @param {Grant} grant @param {string} method @param {string} path @param {Request} request */
  #sendWith(grant, method, path, { query, type = "application/json", ...request }) {
    // A missing path must not become the name "undefined".
    const search = new URLSearchParams(Object.entries(query ?? {}).filter(([, value]) => value != null));
    if (this.bootId) search.set("bootID", this.bootId);
    const headers = { "Content-Type": type, "Omnia-Accept-Notice": "true", "X-Access-Token": grant.token };
    const idempotent = request.idempotent || method === "GET";
    return this.#send(method, `${path}?${search}`, { ...request, headers, idempotent });
  }

  /**
   * Makes a unary call of Connect RPC.
   * @param {string} procedure @param {object} message @param {CallOptions} [options]
   */
  async call(procedure, message, options) {
    return (await this.open("POST", procedure, { ...options, body: JSON.stringify(message) })).json();
  }

  /**
   * Yields the messages of a stream of Connect RPC. The input follows the request's message as it is.
   * @param {string} procedure @param {object} message @param {CallOptions & {input?: string | Uint8Array}} [options]
   * @returns {AsyncGenerator<any, void>}
   */
  async *stream(procedure, message, { input, ...options } = {}) {
    const json = Buffer.from(JSON.stringify(message));
    const body = Buffer.concat([Buffer.alloc(5), json, input instanceof Uint8Array ? input : Buffer.from(input || "")]);
    body.writeUInt32BE(json.length, 1);
    const response = await this.open("POST", procedure, { ...options, body, type: "application/connect+json" });
    try {
      for (;;) {
        const header = await response.readExactly(5);
        const received = parse(await response.readExactly(header.readUInt32BE(1)));
        if (header[0] && received.error) throw toolError(received.error, procedure, options);
        if (header[0]) break;
        if (received?.event?.end) await this.checkGroupAfterwards(options.signal);
        yield received;
      }
      // Only a response that was read to its end leaves its connection for the next request.
      await response.read().catch(() => {});
    } catch (error) {
      throw await this.#lossOr(error, options.signal);
    } finally {
      response.close();
    }
  }

  /** @param {string} method @param {string} path @param {import("./transport.js").Request & CallOptions} request */
  async #send(method, path, request) {
    const headers = { ...request.headers, ...(this.files.id && { [filesHeader]: this.files.id }) };
    const message = await this.transport.send(method, this.#base + path, { ...request, headers });
    const currentFiles = message.headers[filesHeader]?.toString();
    if (currentFiles) this.files.id = currentFiles;
    const otherBoot = message.statusCode === 410 && path.includes("bootID=") && !message.headers["omnia-reason"];
    if (otherBoot || (currentFiles && this.failOnLoss)) {
      message.destroy();
      throw this.#lost();
    }
    if (Number(message.statusCode) >= 300) throw await refusal(message, path, request);
    return new Response(message, request.signal);
  }
}

/**
 * Returns another call's result; undefined if that fails, or if the signal aborts first.
 * @param {Promise<Grant>} other @param {AbortSignal} [signal]
 * @returns {Promise<Grant | undefined>}
 */
function untilAborted(other, signal) {
  return new Promise((resolve) => {
    const giveUp = () => resolve(undefined);
    signal?.addEventListener("abort", giveUp);
    other.then(resolve, giveUp).then(() => signal?.removeEventListener("abort", giveUp));
  });
}
