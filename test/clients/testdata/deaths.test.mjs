// The sandbox's container dies, as it does when the kernel kills it for memory. deaths.py has the cases that are the gateway's alone.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Sandbox } from "../../../clients/typescript/index.js";

const restarted = /sandbox was restarted/;
const sandbox = await Sandbox.create("my-agent");
after(() => sandbox.kill());

async function die() {
  await assert.rejects(sandbox.commands.run("kill -QUIT 1; sleep 600", { timeout: 0 }), restarted);
  await assert.rejects(sandbox.call("run_command", { command: "true" }), { name: "Lost", message: restarted });
}

test("the next code has the notice", async () => {
  await die();
  const { notice, stderr } = await sandbox.runCode("1");
  assert.match(notice, restarted);
  assert.equal(stderr, "");
});

test("the next process has the notice", async () => {
  await die();
  const handle = await sandbox.commands.run("true", { background: true });
  assert.match((await handle.wait()).notice, restarted);
});

for (const timeout of [undefined, 0]) {
  test(`the next command has the notice, with the timeout ${timeout}`, async () => {
    await die();
    assert.match((await sandbox.commands.run("true", { timeout })).notice, restarted);
    assert.equal((await sandbox.commands.run("true", { timeout })).notice, undefined);
  });
}

test("a command that dies with the container is interrupted", async () => {
  await assert.rejects(sandbox.commands.run("kill -QUIT 1; sleep 600"), { name: "Interrupted", message: restarted });
});
