// The SDK with only E2B_DOMAIN and E2B_API_KEY, against a class of `kubectl sandbox init --e2b --full-root`.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Sandbox } from "@e2b/code-interpreter";

const sandbox = await Sandbox.create({ requestTimeoutMs: 120_000 });
after(() => sandbox.kill());

test("commands, files and code", async () => {
  await sandbox.files.write("/app/a.txt", "text");
  assert.equal(await sandbox.files.read("/app/a.txt"), "text");
  assert.equal((await sandbox.commands.run("stat -c %U /app/a.txt")).stdout, "user\n");
  assert.equal((await sandbox.runCode("6 * 7")).text, "42");
});

test("a function in the form that Flowise sends returns its text unchanged", async () => {
  const code = `import { EOL } from "os"\nmodule.exports = async function() {\nreturn "it's" + EOL + '"\\\\"'\n}()`;
  const { text, logs, error } = await sandbox.runCode(code, { language: "js" });
  assert.deepEqual([text, logs.stderr, error], [`it's\n"\\"`, [], undefined]);
});

test("a context keeps its variables after a timeout", async () => {
  const context = await sandbox.createCodeContext({ language: "bash" });
  assert.equal(context.language, "bash");
  await sandbox.runCode("x=kept", { context });
  await assert.rejects(sandbox.runCode("sleep 600", { context, timeoutMs: 1000 }), /timed out/);
  assert.deepEqual((await sandbox.runCode("echo $x", { context })).logs.stdout, ["kept\n"]);
});
