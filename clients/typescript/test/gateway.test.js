// Options, limits and deadlines, against the real gateway that test/clients provides.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Ended, Sandbox } from "omnia-sandboxes";

const sandbox = await Sandbox.create("agent");
const { commands, files } = sandbox;
after(() => sandbox.kill({ now: true }));

test("connect needs an existing sandbox", async () => {
  await assert.rejects(Sandbox.connect("agent", "absent"), Ended);
  assert.equal((await Sandbox.connect("agent", sandbox.session)).mcpUrl, sandbox.mcpUrl);
});

test("a file may have exactly maxBytes", async () => {
  await files.write("five", "12345");
  assert.equal(await files.read("five", { maxBytes: 5 }), "12345");
  const tooLarge = { reason: "TooLarge", message: /more than 4 bytes: give a larger maxBytes/ };
  await assert.rejects(files.read("five", { maxBytes: 4 }), tooLarge);
});

test("the errors of files have the name of their errno", async () => {
  await commands.run("mkdir -m 0 closed");
  for (const [code, action] of [
    ["ENOENT", () => files.read("missing")],
    ["ENOENT", () => files.list("missing")],
    ["ENOENT", () => files.getInfo("missing")],
    ["ENOENT", () => files.watchDir("missing", () => {})],
    ["EACCES", () => files.write("closed/file", "")],
  ]) {
    await assert.rejects(action(), { name: "ToolError", code }, String(action));
  }
});

test("a call of a tool has a deadline", async () => {
  const calling = sandbox.call("run_command", { command: "tail -f /dev/null" }, { timeout: 0.3 });
  await assert.rejects(calling, { name: "Interrupted", message: /timed out/ });
});

test("an unknown tool is named", async () => {
  await assert.rejects(sandbox.call("missing"), /SandboxError: unknown tool/);
});
