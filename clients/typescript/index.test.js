// These tests need a gateway, which test/clients provides: run make test-clients.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import os from "node:os";
import { test } from "node:test";
import { Sandbox, ToolError } from "omnia-sandboxes";

const sandbox = await Sandbox.create("agent");
const { commands, files } = sandbox;

async function withSetting(name, value, action) {
  const before = process.env[`OMNIA_SANDBOX_${name}`];
  process.env[`OMNIA_SANDBOX_${name}`] = value;
  return action().finally(() => (process.env[`OMNIA_SANDBOX_${name}`] = before));
}

test("the example runs", () => {
  const output = execFileSync(process.execPath, ["--input-type=module"], { input: readFileSync("../../examples/agent/agent.ts") });
  assert.equal(String(output), `${os.type()}\nAda\nGrace\nstarted\ndone\n`);
});

test("names are taken literally", async () => {
  for (const name of ["-dash", "--help", "a b", "$(id)", "[a]*", "a\\nb", "it's"]) {
    await files.write(name, name);
    assert.deepEqual([await files.read(name), (await files.list(name))[0].path], [name, name]);
    await files.remove(name);
    assert.equal(await files.exists(name), false);
  }
});

test("commands", async () => {
  const result = await commands.run("pwd; cat; echo $A >&2; exit 3", { cwd: "/", envs: { A: "é" }, stdin: "in" });
  assert.deepEqual(result, { stdout: "/\nin", stderr: "é\n", exitCode: 3, timedOut: false, truncated: false });
  assert.equal((await commands.run(["echo", "$A"])).stdout, "$A\n");
  assert.ok((await commands.run("sleep 30", { timeout: 0.1 })).timedOut);
  assert.ok((await commands.run("seq 200000", { maxOutputBytes: 1 << 20 })).truncated);
});

test("the limit of a class is lifted", async () => {
  assert.equal((await commands.run("seq 200000", { maxOutputBytes: 1 << 20 })).stdout.length, 1 << 20);
});

test("output arrives before the command ends", async () => {
  const stderr = [];
  const command = "echo €; until [ -e seen ]; do sleep 0.05; done; cat seen >&2";
  await commands.run(command, { onStdout: (text) => files.write("seen", text), onStderr: (text) => stderr.push(text) });
  assert.deepEqual(stderr, ["€\n"]);
});

test("a signal or the error of a callback stops the command", async () => {
  const abort = new AbortController();
  for (const onStdout of [() => Promise.reject(new RangeError()), () => abort.abort(new RangeError())]) {
    await assert.rejects(commands.run("echo $$ > pid; while echo; do sleep 0.05; done", { onStdout, signal: abort.signal }), RangeError);
    assert.ok(!(await commands.run("while kill -0 $(cat pid); do sleep 0.05; done", { timeout: 20 })).timedOut);
  }
});

test("files keep their content", async () => {
  for (const text of ["€".repeat(800_000), `\ufeff${"€\u2028😀\r\n".repeat(20_000)}`, "x".repeat(1 << 20), ""]) {
    await files.write("file", text);
    assert.ok((await files.read("file")) === text, text.slice(0, 5));
  }
  const data = randomBytes(5_000_000).subarray(1);
  await files.write("file", data);
  assert.ok(data.equals(await files.read("file", { format: "bytes" })));
  await assert.rejects(files.read("file"), /not UTF-8/);
});

test("folders", async () => {
  await files.write("a/b/c", "x");
  assert.deepEqual((await files.list("a", { depth: 2 })).map((e) => [e.path, e.type]), [["a/b", "directory"], ["a/b/c", "file"]]);
  assert.deepEqual(await Promise.all(["a", "a/b/c", "a/x", "a/b/c/d"].map((path) => files.exists(path))), [true, true, false, false]);
  await assert.rejects(files.exists("x".repeat(300)), ToolError);
  await commands.run("seq 10001 | xargs touch", { cwd: "a" });
  await assert.rejects(files.list("a"), /too many entries/);
  await assert.rejects(files.remove("a"), ToolError);
  await files.remove("a", { recursive: true });
  await assert.rejects(files.read("a/b/c"), ToolError);
});

test("wrong settings are named", async () => {
  for (const [name, value] of [["TOKEN", ""], ["TOKEN_FILE", "missing"], ["GATEWAY", "host:80"], ["GATEWAY", "http://127.0.0.1:1"]]) {
    await assert.rejects(withSetting(name, value, () => Sandbox.create("agent", { timeout: 1 })), new RegExp(`OMNIA_SANDBOX_${name}`));
  }
  for (const session of ["", "..", "-"]) await assert.rejects(Sandbox.create("agent", { session }), /must begin/);
});
