// What a program gets that sets no option. The class has snapshots, and gives MCP's commands one second.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Sandbox } from "../../../clients/typescript/index.js";
import { defaults } from "../../../clients/typescript/run.js";

const { commands } = await Sandbox.create("my-agent");
const numbers = Array.from({ length: 500_000 }, (_, i) => `${i + 1}\n`).join("");

test("output is whole", async () => {
  for (const options of [{}, { timeout: 0 }]) {
    const result = await commands.run("seq 500000", options);
    assert.ok(result.stdout === numbers && !result.truncated);
  }
});

test("endless output stops its command", async () => {
  for (const options of [{}, { timeout: 0 }]) {
    const error = await commands.run("echo $$; exec yes >&2", options).catch((thrown) => thrown);
    assert.deepEqual([error.name, error.reason], ["CommandStopped", "OutputTooLarge"]);
    await commands.run(`while kill -0 ${error.stdout.trim()}; do sleep 0.02; done`);
  }
});

test("a command outlasts the timeout for MCP", async () => {
  assert.equal((await commands.run("sleep 1.5; echo done")).stdout, "done\n");
});

test("only the default timeout is an error", async (t) => {
  assert.ok((await commands.run("sleep 600", { timeout: 0.1 })).timedOut);
  const { seconds } = defaults;
  t.after(() => (defaults.seconds = seconds));
  defaults.seconds = 0.1;
  await assert.rejects(commands.run("sleep 600"), { name: "CommandStopped", reason: "DefaultTimeout" });
});

test("mcpUrl creates no other sandbox", async () => {
  const sandbox = await Sandbox.create("my-agent", { envs: { A: "b" } });
  await sandbox.kill({ now: true });
  const params = { name: "run_command", arguments: { command: "true" } };
  const headers = { "Content-Type": "application/json", Accept: "application/json, text/event-stream" };
  const response = await fetch(sandbox.mcpUrl, {
    method: "POST",
    headers: { ...headers, ...(await sandbox.mcpHeaders()) },
    body: JSON.stringify({ jsonrpc: "2.0", id: 1, method: "tools/call", params }),
  });
  assert.match(await response.text(), /SandboxEnded/);
});

test("a disposed sandbox stays suspended", async () => {
  for (const suspendAtEnd of [true, false]) {
    const sandbox = await Sandbox.create("my-agent", { suspendAtEnd });
    await sandbox.files.write("file", "kept");
    if (!suspendAtEnd) await sandbox.suspend();
    await sandbox[Symbol.asyncDispose]();
    assert.equal((await sandbox.getInfo()).state, "suspended");
    assert.equal(await sandbox.files.read("file"), "kept");
    await sandbox.kill({ now: true });
  }
});
