// Builds a template from a Dockerfile. The server parses it, and the build goes on without this client.
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { readPieces } from "./archive.js";
import { pack, readText } from "./build-context.js";
import { choicesOf } from "./choices.js";
import { BuildFailed, NotReady, SandboxError } from "./errors.js";
import { checked, wrongOption } from "./options.js";
import { checkName } from "./snapshots.js";
import { isPassing, now, pause } from "./wait.js";

const requestOptions = "name dockerfile args target sandbox cpu memory disk network keep cache start";
// It is longer than the server's default limit, whose error says more.
const buildSeconds = 4500;
const pollSeconds = 0.25;
// How long a call is repeated while the gateway or the server is unavailable.
const outageSeconds = 120;
const maxDockerfileBytes = 48 << 10;
// How many lines of the log an error quotes.
const quotedLines = 20;

/** @typedef {import("./front.js").Front} Front */
/** @typedef {import("./typedefs.js").BuildOptions} BuildOptions */

/**
 * @param {Front} front @param {string} folder @param {BuildOptions} options
 * @returns {Promise<import("./typedefs.js").Template>}
 */
export async function build(front, folder, options) {
  if (typeof options !== "object") throw wrongOption("options", options, 'an object such as { name: "web" }');
  checked(options, `${requestOptions} timeout onLog signal client namespace`);
  const call = new Build(front, options);
  const dockerfile = path.resolve(folder, options.dockerfile ?? "Dockerfile");
  const request = requestOf(dockerfile, options);
  const { sources = [], entrypoint = [], cmd = [] } = await call.parse(request);
  const files = sources.length ? await call.upload({ folder, dockerfile, sources }) : undefined;
  const { snapshotID, reason } = await call.run({ ...request, dockerfile: { ...request.dockerfile, files } });
  return { id: snapshotID, cached: reason === "Cached", entrypoint, cmd };
}

/** @param {string} dockerfile @param {BuildOptions} options */
function requestOf(dockerfile, options) {
  const { name, args = {}, target, sandbox, keep = false, cache = true, start = true } = options;
  checkName(name);
  for (const [option, value] of Object.entries({ keep, cache, start })) {
    if (typeof value !== "boolean") throw wrongOption(option, value, "true or false");
  }
  // JSON would drop an undefined value, or the entries of a Map, and the build would use the ARG's default.
  const isRecord = args && typeof args === "object" && !(Symbol.iterator in args);
  if (!isRecord || Object.values(args).some((value) => typeof value !== "string")) {
    throw wrongOption("args", args, "an object whose values are strings");
  }
  return {
    names: name && [name],
    keep,
    settings: choicesOf(options),
    recipe: { sandbox, skipCache: !cache },
    dockerfile: { text: readDockerfile(dockerfile), args, target, noStart: !start },
  };
}

/** @param {string} file */
function readDockerfile(file) {
  try {
    if (fs.statSync(file).size <= maxDockerfileBytes) return readText(file);
  } catch (cause) {
    throw new BuildFailed(`the Dockerfile cannot be read (${cause}): give one in UTF-8`, "Invalid", { cause });
  }
  throw new BuildFailed(`${file} is larger than 48 KiB: move its scripts into files`, "Invalid");
}

/** One caller's build. All its requests have one ID, so repeating one starts no second build. */
class Build {
  #front;
  #id = randomUUID();
  #deadline;
  #onLog;
  #signal;

  /** @param {Front} front @param {BuildOptions} options */
  constructor(front, { timeout = buildSeconds, onLog, signal }) {
    if (typeof timeout !== "number" || !(timeout >= 0)) throw wrongOption("timeout", timeout, "a number of seconds");
    if (onLog && typeof onLog !== "function") throw wrongOption("onLog", onLog, "a function");
    this.#front = front;
    this.#deadline = now() + timeout;
    this.#onLog = onLog;
    this.#signal = signal;
  }

  /**
   * Has the server check the Dockerfile.
   * @param {object} request @returns {Promise<{sources?: string[], entrypoint?: string[], cmd?: string[]}>}
   */
  async parse(request) {
    const answer = await this.#call("build", { ...request, dryRun: true }).catch((error) => {
      throw error?.reason === "Invalid" ? new BuildFailed(error.message, error.reason) : error;
    });
    return answer.dockerfile;
  }

  /**
   * Sends the files unless the server has them, and returns their hash.
   * @param {import("./build-context.js").Context} context
   */
  async upload(context) {
    const signal = this.#signal;
    const file = path.join(tmpdir(), `sandbox-context-${this.#id}`);
    const archive = await fs.promises.open(file, "wx+", 0o600);
    try {
      await fs.promises.unlink(file); // A program that is killed then leaves nothing behind.
      const hash = await pack(context, archive, signal).catch((cause) => {
        signal?.throwIfAborted();
        if (cause instanceof SandboxError) throw cause;
        const remedy = "correct that, or list them in .dockerignore";
        throw new BuildFailed(`the files to copy cannot be packed (${cause.message}): ${remedy}`, "Invalid", { cause });
      });
      const { size } = await archive.stat();
      await this.#persist(async () => {
        const { present, token } = await this.#front.api("find-upload", { hash }, { signal });
        if (!present) await this.#front.upload(token, readPieces(file, archive.fd, size), size, signal);
      });
      return hash;
    } finally {
      await archive.close();
    }
  }

  /**
   * Starts the build, and follows its log to the end.
   * @param {object} request @returns {Promise<{snapshotID: string, reason: string}>}
   */
  async run(request) {
    await this.#call("build", request);
    /** @type {string[]} */
    let lastLines = [];
    for (let logOffset = 0; ;) {
      const answer = await this.#call("build-progress", { logOffset });
      const { offset = 0, lines = [] } = answer.log ?? {};
      logOffset = offset + lines.length;
      lastLines = [...lastLines, ...lines].slice(-quotedLines);
      for (const line of lines) await this.#onLog?.(line);
      if (!lines.length && answer.phase === "Ready") return answer;
      if (!lines.length && answer.phase === "Failed") {
        const message = [`the build has failed: ${answer.message}`, ...lastLines].join("\n");
        throw new BuildFailed(message, answer.reason ?? "Unknown");
      }
      if (now() >= this.#deadline) {
        const state = answer.message ?? "it is starting";
        throw new NotReady(`build ${this.#id} has not finished (${state}): call again to wait for it`, "NotReady");
      }
      if (!lines.length) await pause(pollSeconds, this.#signal);
    }
  }

  /** @param {string} action @param {object} body */
  #call(action, body) {
    return this.#persist(() => this.#front.api(action, { ...body, id: this.#id }, { signal: this.#signal }));
  }

  /** @template T @param {() => Promise<T>} action */
  async #persist(action) {
    for (let giveUp = this.#deadline; ;) {
      try {
        return await action();
      } catch (error) {
        giveUp = Math.min(giveUp, now() + outageSeconds);
        if (!isPassing(error) || now() >= giveUp) throw error;
        await pause(1, this.#signal);
      }
    }
  }
}
