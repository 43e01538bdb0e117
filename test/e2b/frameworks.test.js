// Frameworks complete a task through their own E2B providers, without an adapter.
import assert from "node:assert/strict";
import { test } from "node:test";

import { e2b } from "@computesdk/e2b";
import { Runner, setTracingDisabled } from "@openai/agents";
import { E2BSandboxClient } from "@openai/agents-extensions/sandbox/e2b";
import { Manifest, SandboxAgent, shell } from "@openai/agents/sandbox";
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing";

setTracingDisabled(true);

test("OpenAI's Agents SDK fixes a script", async () => {
  const steps = ["python3 total.py", "sed -i s/max/sum/ total.py", "python3 total.py"];
  const model = new ScriptedModel([
    ...steps.map((cmd, i) => [functionCall("exec_command", { cmd }, { callId: `call-${i}` })]),
    [assistantMessage("Fixed.")],
  ]);
  const defaultManifest = new Manifest({
    entries: { "total.py": { type: "file", content: "print('total', max([150, 200]))" } },
  });
  const agent = new SandboxAgent({ name: "Fixer", model, defaultManifest, capabilities: [shell()] });

  const result = await new Runner({ tracingDisabled: true }).run(agent, "Fix total.py", {
    sandbox: { client: new E2BSandboxClient() },
  });

  const outputs = result.newItems.filter(({ type }) => type === "tool_call_output_item").map(({ output }) => output);
  assert.match(outputs[0], /total 200/);
  assert.match(outputs[2], /total 350/);
  assert.equal(result.finalOutput, "Fixed.");
});

test("ComputeSDK writes a script and runs it", async () => {
  const provider = e2b({});
  const sandbox = await provider.sandbox.create({ envs: { WHO: "world" } });
  await sandbox.filesystem.mkdir("/home/user/app");
  await sandbox.filesystem.writeFile(
    "/home/user/app/hello.js",
    "require('fs').writeFileSync('out', 'hello ' + process.env.WHO)",
  );
  assert.equal((await sandbox.runCommand("node hello.js", { cwd: "/home/user/app" })).exitCode, 0);
  assert.equal(await sandbox.filesystem.readFile("/home/user/app/out"), "hello world");
  await sandbox.destroy();
  assert.equal(await provider.sandbox.getById(sandbox.sandboxId), null);
});
