// These tests run against the fake gateway, and those without a script also against the real one: run make test-clients.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import http from "node:http";
import os from "node:os";
import { test } from "node:test";
import { Ended, Interrupted, Limit, Sandbox, ToolError } from "omnia-sandboxes";

const gateway = process.env.OMNIA_SANDBOX_GATEWAY;
const script = (...steps) => fetch(gateway, { method: "PUT", body: JSON.stringify(steps) });
const sent = async (field) => (await (await fetch(gateway)).json()).map((request) => request[field]);
// These are left out of the run against the real gateway. That is not a skip, because the other run has them.
const scripted = "TEST_REAL_GATEWAY" in process.env ? () => {} : test;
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

scripted("metrics need a newer gateway", async () => {
  await assert.rejects(sandbox.metrics(), { reason: "Unsupported", message: /too old for this call/ });
});

scripted("read has a maximum", async () => {
  await commands.run("truncate -s 1T sparse; printf 12345 > five");
  await script();
  await assert.rejects(files.read("sparse", { format: "bytes" }), { reason: "TooLarge", message: /more than 268435456 bytes: give a larger maxBytes/ });
  assert.equal((await sent("url")).length, 1);
  assert.equal(await files.read("five", { maxBytes: 5 }), "12345");
  const lie = { result: { structuredContent: { content: "123", encoding: "utf-8", eof: false, size: 1 } } };
  await script(lie, lie);
  await assert.rejects(files.read("five", { maxBytes: 5 }), { reason: "TooLarge" });
  await commands.run("rm sparse five");
});

scripted("a file that shrinks between two pieces is read again", async () => {
  await files.write("shrunk", "new");
  await script({ result: { structuredContent: { content: "older", encoding: "utf8", eof: false, size: 9 } } });
  assert.equal(await files.read("shrunk"), "new");
  await files.remove("shrunk");
});

test("names are taken literally", async () => {
  for (const name of ["-dash", "--help", "a b", "$(id)", "[a]*", "a\\nb", "it's"]) {
    await files.write(name, name);
    assert.deepEqual([await files.read(name), (await files.list(name))[0].path], [name, name]);
    await files.remove(name);
    assert.equal(await files.exists(name), false);
  }
});

scripted("calls have a deadline", async () => {
  for (const action of [() => sandbox.call("list_files", {}, { timeout: 0.3 }), () => files.read("any", { timeout: 0.3 })]) {
    await script({ fault: "hang" });
    await assert.rejects(action(), { name: "Interrupted", message: /timed out/ });
  }
});

scripted("only create may make a sandbox and declare a mount", async () => {
  await script();
  const mount = { mountRole: "r", mountId: "i", replacesSession: "o", delegation: "d" };
  const created = await Sandbox.create("agent", { session: "s", sandbox: "py", namespace: "ns", instance: "a", ...mount });
  assert.ok((await created.call("list_files")).structuredContent.entries);
  await created[Symbol.asyncDispose]();
  const url = "/mcp/ns/agent/s/py?instance=a";
  assert.equal(created.mcpUrl, `${gateway}${url}&mustExist=true`);
  assert.deepEqual(await sent("url"), [url, `${url}&mustExist=true`, url]);
  assert.deepEqual(await sent("verb"), ["POST", "POST", "DELETE"]);
  for (const [header, value] of [["Omnia-Mount-Role", "r"], ["Omnia-Mount-Id", "i"], ["Omnia-Replaces-Session", "o"], ["X-Omnia-Delegation", "d"]]) {
    assert.deepEqual(await sent(header), [value, undefined, undefined]);
  }
});

scripted("connect needs an existing sandbox", async () => {
  await script({ reason: "SandboxEnded" });
  await assert.rejects(Sandbox.connect("agent", "s"), Ended);
  const url = "/mcp/team/agent/s?mustExist=true";
  assert.deepEqual(await sent("url"), [url]);
  assert.equal((await Sandbox.connect("agent", "s")).mcpUrl, gateway + url);
});

scripted("create waits, but not for a limit", async () => {
  await script({ reason: "NotReady" }, { fault: "close" }, {}, { reason: "MaxConcurrent" });
  await Sandbox.create("agent");
  await assert.rejects(Sandbox.create("agent"), Limit);
});

scripted("create times out, and releases only a random session", async () => {
  for (const [session, verbs] of [[undefined, ["POST", "DELETE"]], ["s", ["POST"]]]) {
    await script({ fault: "hang" });
    await assert.rejects(Sandbox.create("agent", { session, timeout: 10 }), /NotReady: .*Pending: pulling/);
    assert.deepEqual(await sent("verb"), verbs);
  }
});

scripted("kill leaves other instances alone", async () => {
  await script();
  await sandbox.kill();
  assert.deepEqual(await sent("url"), [`/mcp/team/agent/${sandbox.session}?instance=default`]);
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

scripted("losses are shown", async () => {
  assert.equal(await sandbox.lastDisruption(), undefined);
  const last = { reason: "Evicted", message: "full", kept: ["/w"], at: "2026-01-02T03:04:05.000006Z" };
  const killed = { stdout: "", stderr: "", exit_code: 137, timed_out: false, truncated: false, out_of_memory: true };
  await script({ result: { _meta: { "sandbox.omnia/disruption": last } } }, { result: { structuredContent: killed, _meta: { "sandbox.omnia/notice": "gone" } } });
  assert.deepEqual(await sandbox.lastDisruption(), { ...last, at: new Date("2026-01-02T03:04:05Z") });
  assert.deepEqual(await commands.run("true"), { stdout: "", stderr: "", exitCode: 137, timedOut: false, truncated: false, outOfMemory: true, notice: "gone" });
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

scripted("refusals", async () => {
  await assert.rejects(sandbox.call("missing"), /SandboxError: unknown tool/);
  for (const { step, error, reason, retryAfter } of JSON.parse(readFileSync("../test/refusals.json"))) {
    await script(step);
    await assert.rejects(commands.run("true"), { name: error, reason, retryAfter, message: /refused/ });
    assert.deepEqual(await sent("verb"), ["POST"]);
  }
});

scripted("only reads are repeated", async () => {
  for (const fault of ["close", "end", "cut"]) {
    await script(...Array(5).fill({ fault }));
    await assert.rejects(commands.run(`echo once >> ${fault}`), /Interrupted: .*may have run/);
    await assert.rejects(files.write("file", ""), Interrupted);
    await assert.rejects(files.remove("file"), Interrupted);
    await assert.rejects(sandbox.call("list_files"), Interrupted);
    assert.equal(await files.read(fault), "once\n");
    assert.equal((await sent("verb")).length, 6);
  }
});

scripted("the token is read for every call, and goes through no proxy", async (t) => {
  t.mock.method(http.globalAgent, "addRequest", () => assert.fail("the global agent may be a proxy"));
  const file = (await commands.run("echo one > token; printf %s $PWD/token")).stdout;
  await script();
  await withSetting("TOKEN_FILE", file, async () => {
    await files.write(file, "two\n");
    await commands.run("true");
    assert.deepEqual(sandbox.mcpHeaders(), { Authorization: "Bearer two" });
  });
  assert.deepEqual(await sent("Authorization"), ["Bearer one", "Bearer two"]);
});

scripted("outside a pod, the namespace is the token's", { skip: existsSync("/var/run/secrets/kubernetes.io/serviceaccount/namespace") }, async () => {
  const claims = Buffer.from('{"sub": "system:serviceaccount:token:a"}').toString("base64url");
  await withSetting("NAMESPACE", "", async () => {
    await assert.rejects(Sandbox.create("agent"), /OMNIA_SANDBOX_NAMESPACE/);
    assert.match((await withSetting("TOKEN", `a.${claims}.b`, () => Sandbox.create("agent"))).mcpUrl, /\/mcp\/token\//);
  });
});

test("wrong settings are named", async () => {
  for (const [name, value] of [["TOKEN", ""], ["TOKEN_FILE", "missing"], ["GATEWAY", "host:80"], ["GATEWAY", "http://127.0.0.1:1"]]) {
    await assert.rejects(withSetting(name, value, () => Sandbox.create("agent", { timeout: 1 })), new RegExp(`OMNIA_SANDBOX_${name}`));
  }
  for (const session of ["", "..", "-"]) await assert.rejects(Sandbox.create("agent", { session }), /must begin/);
});
