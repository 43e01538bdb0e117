// Does what each line of its input says, and answers with an empty line. See test/bench/scenario/program.go.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";

import { Sandbox as Interpreter } from "@e2b/code-interpreter";
import { Sandbox } from "e2b";

let sandbox;
const actions = {
  async first() {
    sandbox = await Sandbox.create();
    await sandbox.commands.run("true");
  },
  // The same client, in the same process, so that the two differ only in the protocol.
  async mcp(url) {
    const params = { name: "run_command", arguments: { command: "true" } };
    const headers = { Authorization: `Bearer ${process.env.OMNIA_SANDBOX_TOKEN}` };
    const answer = await fetch(url, {
      method: "POST",
      headers,
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method: "tools/call", params }),
    });
    assert.match(await answer.text(), /"exit_code":0/);
  },
  interpreter: async () => (sandbox = await Interpreter.create()),
  code: async () => assert.equal((await sandbox.runCode("1+1")).text, "2"),
  command: () => sandbox.commands.run("true"),
  kill: () => sandbox.kill(),
};
console.log();
for await (const line of createInterface({ input: process.stdin })) {
  const [action, ...args] = line.split(" ");
  await actions[action](...args);
  console.log();
}
