// Code in contexts that keep their state.
import { SandboxError } from "./errors.js";
import { interrupted } from "./gateway.js";
import { checked, milliseconds } from "./options.js";
import { Tail } from "./tail.js";

// How many bytes the results of one execution may have together.
const maxResultBytes = 64 << 20;

/**
 * @typedef {object} Result Something that code has displayed, in each form that it offers.
 * @property {boolean} isMainResult It is the value of the last expression.
 * @property {string} [text]
 * @property {string} [html]
 * @property {string} [markdown]
 * @property {string} [svg]
 * @property {string} [latex]
 * @property {unknown} [json]
 * @property {Uint8Array | undefined} [png]
 * @property {Uint8Array | undefined} [jpeg]
 * @property {Uint8Array | undefined} [pdf]
 */
/**
 * @typedef {object} Execution
 * @property {Result[]} results
 * @property {string} [text] The value of the last expression.
 * @property {string} stdout
 * @property {string} stderr
 * @property {{name: string, value: string, traceback: string}} [error] TimeoutError means that the code was
 *   interrupted, and ContextDied that its variables are gone.
 * @property {boolean} truncated Something is missing: stdout, stderr and results hold at most 64 MiB each.
 * @property {string} [notice] What the sandbox has lost since the last call, or which hosts it was refused.
 */
/**
 * @typedef {object} CodeOptions
 * @property {string} [context] The ID of a context. Each language has a default one.
 * @property {string} [language] python, bash, javascript or typescript. The default is the context's, or python.
 * @property {Record<string, string>} [envs] Variables for this code only.
 * @property {number} [timeout] After how many seconds the code is interrupted. The default is 60, and 0 means never.
 * @property {(text: string) => unknown} [onStdout]
 * @property {(text: string) => unknown} [onStderr]
 * @property {(result: Result) => unknown} [onResult]
 * @property {AbortSignal} [signal] Cancels the call, which interrupts the code.
 */

/** @param {any} event @returns {Result} */
function resultOf(event) {
  const forms = ["text", "html", "markdown", "svg", "latex", "json", "png", "jpeg", "pdf"].filter(
    (form) => form in event,
  );
  const decoded = forms.map((form) => [
    form,
    ["png", "jpeg", "pdf"].includes(form) ? Buffer.from(event[form], "base64") : event[form],
  ]);
  return { isMainResult: event.is_main_result, ...Object.fromEntries(decoded) };
}

/** @param {any} front @param {string} code @param {CodeOptions} options @returns {Promise<Execution>} */
export async function runCode(front, code, options) {
  const {
    context,
    language,
    envs,
    timeout = 60,
    onStdout,
    onStderr,
    onResult,
    signal,
  } = checked(options, "context language envs timeout onStdout onStderr onResult signal");
  // Without timeout_ms, the sandbox would give results in the form that E2B's SDKs expect.
  const body = JSON.stringify({
    code,
    context_id: context,
    language,
    env_vars: envs,
    timeout_ms: milliseconds(timeout),
  });
  const response = await front.open("POST", "/execute", { body, signal });
  const [stdout, stderr] = [new Tail(), new Tail()];
  const results = [];
  let error;
  let notice = "";
  let size = 0;
  let ended = false;
  try {
    for await (const event of response.lines()) {
      if (event.notice) {
        notice = notice ? `${notice} ${event.notice}` : event.notice;
      } else if (event.type === "stdout" || event.type === "stderr") {
        (event.type === "stdout" ? stdout : stderr).add(Buffer.from(event.text));
        await (event.type === "stdout" ? onStdout : onStderr)?.(event.text);
      } else if (event.type === "result") {
        const result = resultOf(event);
        if ((size += JSON.stringify(event).length + 512) <= maxResultBytes) results.push(result);
        await onResult?.(result);
      } else if (event.type === "error") {
        if (["UnsupportedLanguage", "InterpreterUnavailable"].includes(event.name))
          throw new SandboxError(event.value, event.name);
        error = { name: event.name, value: event.value, traceback: event.traceback };
      }
      ended = event.type === "end_of_execution" || ended;
    }
  } finally {
    response.close();
  }
  if (!ended) throw interrupted("the response ended early");
  await front.checkGroupAfterwards(signal);
  const truncated = size > maxResultBytes || stdout.truncated || stderr.truncated;
  const text = results.find((result) => result.isMainResult)?.text;
  return { results, text, stdout: stdout.text(), stderr: stderr.text(), error, truncated, ...(notice && { notice }) };
}

/**
 * The contexts of a sandbox, by their IDs. Each is a process of its own. The one with the ID "default" always exists.
 */
export class CodeContexts {
  #front;

  /** @param {any} front */
  constructor(front) {
    this.#front = front;
  }

  /**
   * Starts a context in the folder cwd, and returns its ID. The default language is python.
   * @param {{cwd?: string, language?: string}} [options] @returns {Promise<string>}
   */
  async create(options = {}) {
    return (await this.#request("POST", "/contexts", JSON.stringify(checked(options, "cwd language")))).id;
  }

  /** Returns the IDs of all contexts. @returns {Promise<string[]>} */
  async list() {
    return (await this.#request("GET", "/contexts")).map((/** @type {{id: string}} */ context) => context.id);
  }

  /** Drops a context's variables, and ends the code that runs in it. */
  async restart(context = "default") {
    await this.#request("POST", `/contexts/${encodeURIComponent(context)}/restart`);
  }

  /** Ends a context's process, and drops its variables. @param {string} context */
  async remove(context) {
    await this.#request("DELETE", `/contexts/${encodeURIComponent(context)}`);
  }

  /** @param {string} method @param {string} path @param {string} [body] */
  async #request(method, path, body) {
    return (await this.#front.open(method, path, { body })).json();
  }
}
