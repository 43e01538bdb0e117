// Commands and files by MCP, for a gateway or a sandbox that does not have the stream for them. Every call tries the
// stream first, so an upgrade takes effect at once.
import { isUtf8 } from "node:buffer";
import { Interrupted, SandboxError, ToolError } from "./errors.js";
import { Tail } from "./tail.js";
import { tooLarge } from "./transfer.js";

const pieceBytes = 1 << 20;

/** @typedef {import("./front.js").Front} Front */

/** Reports whether the stream is missing. These refusals come before anything has run. @param {unknown} error */
export function isNeeded(error) {
  return error instanceof SandboxError && ["Unsupported", "NoToolServer"].includes(error.reason);
}

/**
 * Returns the outcome of a call by a stream, or else that of the fallback.
 * @template T
 * @param {Promise<T>} outcome @param {() => Promise<T>} fallback
 */
export function orElse(outcome, fallback) {
  return outcome.catch((error) => (isNeeded(error) ? fallback() : Promise.reject(error)));
}

/**
 * @param {Front} front @param {string | readonly string[]} cmd @param {import("./typedefs.js").RunOptions} options
 * @returns {Promise<import("./typedefs.js").CommandResult>}
 */
export async function run(front, cmd, options) {
  const { cwd, envs, timeout, onStdout, onStderr, maxOutputBytes, signal } = options;
  const stdin = textOf(options.stdin);
  const args = { [typeof cmd === "string" ? "command" : "args"]: cmd, cwd, env: envs, stdin, timeout_seconds: timeout };
  const callbacks = new Map([
    ["stdout", onStdout],
    ["stderr", onStderr],
  ]);
  /** @type {import("./gateway.js").RequestOptions["onProgress"]} */
  const onProgress = onStdout || onStderr ? (stream, text) => callbacks.get(stream ?? "")?.(text) : undefined;
  const { structuredContent: result, _meta } = await front.callTool("run_command", args, { onProgress, signal });
  const notice = result.sandbox_notice ?? _meta?.["sandbox.omnia/notice"];
  const [stdout, stderr] = [result.stdout, result.stderr].map((text) => {
    const tail = new Tail(maxOutputBytes);
    tail.add(Buffer.from(text ?? ""));
    return tail;
  });
  return {
    stdout: stdout.text(),
    stderr: stderr.text(),
    exitCode: result.exit_code,
    timedOut: result.timed_out,
    truncated: result.truncated || stdout.truncated || stderr.truncated,
    ...(result.out_of_memory && { outOfMemory: true }),
    ...(notice && { notice }),
    ...(result.output_may_be_missing && { outputMayBeMissing: true }),
  };
}

/** @param {string | Uint8Array | undefined} stdin */
function textOf(stdin) {
  if (!(stdin instanceof Uint8Array)) return stdin;
  if (isUtf8(stdin)) return Buffer.from(stdin).toString();
  throw new SandboxError(
    "this gateway or sandbox takes only UTF-8 text as stdin: write the bytes to a file",
    "Unsupported",
  );
}

/** @param {Front} front @param {string} path @param {number} maxBytes @param {AbortSignal} signal */
export async function read(front, path, maxBytes, signal) {
  const pieces = [];
  for (let offset = 0, earlierSize = 0; ;) {
    const result = await front.callTool("read_file", { path, offset, length: pieceBytes }, { signal });
    const { content, encoding, eof, size } = result.structuredContent;
    if (size < earlierSize) {
      throw new Interrupted(`${path} became shorter while it was read: read it again`, "Interrupted");
    }
    earlierSize = size;
    const piece = Buffer.from(content, encoding);
    pieces.push(piece);
    offset += piece.length;
    if (offset > maxBytes || size > maxBytes) throw tooLarge(path, maxBytes);
    if (eof || !piece.length) return Buffer.concat(pieces);
  }
}

/** @param {Front} front @param {string} path @param {Buffer} bytes @param {AbortSignal} signal */
export async function write(front, path, bytes, signal) {
  for (let offset = 0; offset < Math.max(bytes.length, 1); offset += pieceBytes) {
    const content = bytes.toString("base64", offset, offset + pieceBytes);
    await front.callTool("write_file", { path, content, encoding: "base64", append: offset > 0 }, { signal });
  }
}

/** @param {Front} front @param {{path: string, depth?: number}} args @param {AbortSignal} signal */
export async function list(front, args, signal) {
  return (await front.callTool("list_files", args, { signal })).structuredContent;
}

/** @param {Front} front @param {string} path @param {AbortSignal} signal */
export async function exists(front, path, signal) {
  try {
    await list(front, { path }, signal);
    return true;
  } catch (error) {
    // The errors of MCP tools have no codes.
    if (error instanceof ToolError && error.message.endsWith("list_files shows what exists")) return false;
    throw error;
  }
}

/** @param {Front} front @param {{path: string, recursive?: boolean}} args @param {AbortSignal} signal */
export async function remove(front, args, signal) {
  await front.callTool("remove_file", args, { signal });
}
