// Runs kubectl's sandbox plugin as a local gateway. It serves until its input closes, so it ends with this process.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { optional, withoutEmpty } from "./gateway.js";
import { misconfigured } from "./settings.js";
import { Tail } from "./tail.js";

/** @param {string} program @param {string[]} args */
async function launch(program, args) {
  // In a process group of its own it survives Ctrl-C, so that the program can still release its sandboxes.
  const child = spawn(program, args, { detached: true, windowsHide: true });
  await once(child, "spawn");
  return child;
}

/** @param {string[]} args */
function launchPlugin(args) {
  return launch("kubectl-sandbox", args)
    .catch((error) => (error.code === "ENOENT" ? launch("kubectl", ["sandbox", ...args]) : Promise.reject(error)))
    .catch((cause) => {
      throw misconfigured(`starting kubectl sandbox: ${cause.message}: put kubectl-sandbox on the PATH`, cause);
    });
}

/** @param {Record<string, string | undefined>} flags */
export async function startPlugin(flags) {
  const given = Object.entries(withoutEmpty(flags)).flatMap(([name, value]) => [`--${name}`, value]);
  const child = await launchPlugin(["mcp", "--listen", "127.0.0.1:0", "--attached", ...given]);
  const stop = () => void child.stdin.destroy();
  const stderr = new Tail(1 << 20);
  child.stderr.on("data", (data) => stderr.add(data));
  const endedError = () => {
    return misconfigured(
      `kubectl sandbox mcp has ended (${child.signalCode ?? child.exitCode}): ${stderr.text().trim()}`,
    );
  };

  /** @type {string} */
  const line = await new Promise((resolve, reject) => {
    createInterface({ input: child.stdout }).once("line", resolve);
    child.once("close", () => reject(endedError()));
  });
  // Under Bun, stdin has no unref, and does not keep the program from exiting.
  for (const handle of [child, ...child.stdio]) /** @type {{unref?(): void}} */ (handle).unref?.();
  /** @type {{url: string, token: string, namespace: string} | undefined} */
  const address = optional(() => JSON.parse(line));
  if (!address?.url || !address.token) {
    stop();
    throw misconfigured("kubectl sandbox mcp did not print its address as JSON: upgrade the plugin");
  }
  const token = () => {
    // Another program may have the port by now.
    if (child.exitCode !== null || child.signalCode) throw endedError();
    return address.token;
  };
  return { url: address.url, namespace: address.namespace, token, stop };
}
