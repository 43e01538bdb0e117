// The TypeScript package's streams, against a real gateway.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";

import { Ended, Sandbox } from "../../../../../clients/typescript/index.js";

const sandbox = await Sandbox.create("my-agent", {
  session: "node",
  envs: { OWN: "value" },
  metadata: { language: "node" },
  keepFor: 3600,
});
const local = fs.mkdtempSync(`${tmpdir()}/package-`);
const { commands, files } = sandbox;

after(async () => {
  fs.rmSync(local, { recursive: true });
  await sandbox.kill({ now: true });
  await assert.rejects(commands.run("true"), Ended);
});

test("a background process", async () => {
  const cat = await commands.run("cat; echo $OWN >&2", { background: true, stdin: true });
  assert.ok((await commands.list()).some(({ pid }) => pid === cat.pid));
  await cat.sendStdin("é");
  await cat.disconnect();
  await cat.closeStdin();
  const { stdout, stderr, exitCode } = await (await commands.connect(cat.pid)).wait();
  assert.deepEqual([stdout, stderr, exitCode], ["é", "value\n", 0]);
  assert.equal(await commands.kill(cat.pid), false);
});

test("all output reaches the callback", async () => {
  let size = 0;
  const result = await commands.run("head -c 5000000 /dev/zero", {
    timeout: 0,
    onStdout: (text) => (size += text.length),
  });
  assert.deepEqual([size, result.stdout.length, result.truncated], [5_000_000, 5_000_000, false]);
});

test("a callback may disconnect", async () => {
  const job = await commands.run("echo ready; read -r; echo done", { background: true, stdin: true });
  await assert.rejects(job.wait({ onStdout: () => job.disconnect() }), { name: "AbortError" });
  await job.sendStdin("\n");
  assert.equal((await job.wait({ onStdout: undefined })).stdout, "ready\ndone\n");
});

test("metrics", async () => {
  const { time, cpuLimit, diskLimit } = await sandbox.metrics();
  assert.ok(time instanceof Date && time > 0 && cpuLimit > 0 && diskLimit > 1 << 20);
});

test("a terminal", async () => {
  const terminal = await sandbox.pty.create({ cmd: "read -r; stty size" });
  await terminal.resize({ rows: 50, cols: 132 });
  await terminal.sendStdin("\n");
  assert.match((await terminal.wait()).stdout, /50 132/);
});

test("a folder keeps modes and links", async () => {
  const [name, large] = ["é".repeat(100), randomBytes(3 << 20)];
  fs.mkdirSync(`${local}/up/bin`, { recursive: true });
  fs.writeFileSync(`${local}/up/bin/hello`, "#!/bin/sh\necho hello", { mode: 0o755 });
  fs.writeFileSync(`${local}/up/${name}`, large);
  fs.symlinkSync("bin/hello", `${local}/up/link`);
  await files.upload(`${local}/up`, "folder");
  assert.equal((await commands.run("folder/link; ln -s /etc/passwd folder/outside")).stdout, "hello\n");
  assert.deepEqual(await files.download("folder", `${local}/down`), ["outside"]);
  fs.accessSync(`${local}/down/link`, fs.constants.X_OK);
  assert.ok(large.equals(fs.readFileSync(`${local}/down/${name}`)));
  assert.ok(large.equals(await files.read(`folder/${name}`, { format: "bytes" })));
});

test("a private folder stays private", async () => {
  fs.mkdirSync(`${local}/private/sub`, { recursive: true, mode: 0o700 });
  await files.upload(`${local}/private`, "private");
  assert.equal((await files.getInfo("private")).mode, "0700");
  await files.download("private", `${local}/copy`);
  assert.deepEqual(
    ["copy", "copy/sub"].map((name) => fs.statSync(`${local}/${name}`).mode & 0o777),
    [0o700, 0o700],
  );
});

test("a folder keeps unusual names", async () => {
  const names = ["n".repeat(100), "line\nbreak é", "sub/日本", `sub/${"n".repeat(200)}`, "@at"];
  fs.mkdirSync(`${local}/names/sub`, { recursive: true });
  for (const name of names) fs.writeFileSync(`${local}/names/${name}`, name);
  fs.linkSync(`${local}/names/@at`, `${local}/names/hard`);
  await files.upload(`${local}/names`, "names");
  assert.deepEqual(await files.download("names", `${local}/same`), []);
  const contents = [...names, "hard"].map((name) => fs.readFileSync(`${local}/same/${name}`, "utf8"));
  assert.deepEqual(contents, [...names, "@at"]);
});

test("an upload that breaks off leaves the old file", async () => {
  async function* failing() {
    yield new Uint8Array(600_000);
    throw new Error("the disk has gone");
  }
  await files.write("old", "old");
  await assert.rejects(files.write("old", failing()), /the disk has gone/);
  await assert.rejects(files.write("old", fs.createReadStream(`${local}/missing`)), /ENOENT/);
  assert.equal(await files.read("old"), "old");
});

test("entries and their changes", async () => {
  assert.deepEqual([await files.makeDir("watched"), await files.makeDir("watched")], [true, false]);
  let seen;
  const event = new Promise((resolve) => (seen = resolve));
  const watch = await files.watchDir("watched", seen);
  await files.write("watched/a", "abc");
  assert.deepEqual(await event, { name: "a", type: "create" });
  watch.stop();
  await files.rename("watched/a", "/tmp/b");
  assert.equal((await files.getInfo("/tmp/b")).size, 3);
});

test("code", async () => {
  assert.equal((await sandbox.runCode("x = 20; print('set')")).stdout, "set\n");
  assert.equal((await sandbox.runCode("x + 22")).text, "42");
  assert.equal((await sandbox.runCode("'hi'", { timeout: 0 })).text, "'hi'");
  assert.equal((await sandbox.runCode("x", { context: await sandbox.codeContexts.create() })).error.name, "NameError");
});

test("list and lifetime", async () => {
  await sandbox.endAfter(1800);
  const [info, ...others] = await Sandbox.list("my-agent", { metadata: { language: "node" } });
  assert.deepEqual([info.session, info.state, others], ["node", "running", []]);
  assert.ok(info.endAt < info.keepUntil);
  assert.match(await sandbox.getUrl(3000), /^http:\/\/3000-\w+\.previews\.localhost:8080\//);
});

test("input of any size reaches the command, with any timeout", async () => {
  const stdin = "x".repeat(6_000_000);
  for (const timeout of [undefined, 0, 7200]) {
    assert.equal((await commands.run("wc -c", { stdin, timeout })).stdout.trim(), "6000000");
  }
});

test("a command in the foreground is not a background process", async () => {
  let listed;
  const onStdout = async () => {
    listed = await commands.list();
    await files.write("listed", "");
  };
  await commands.run("echo; until [ -e listed ]; do sleep 0.05; done", { onStdout });
  assert.deepEqual(listed, []);
});

test("truncated output begins with a whole character", async () => {
  for (const onStdout of [undefined, () => {}]) {
    const { stdout, truncated } = await commands.run("yes € | head -n 400000 | tr -d '\\n'", {
      maxOutputBytes: 1 << 20,
      onStdout,
    });
    assert.deepEqual([stdout.slice(0, 2), truncated], ["€€", true]);
  }
});

test("errors have codes, and keep their reasons", async () => {
  await files.write("codes/file", "");
  await commands.run("ln -s missing codes/dangling; ln -s file codes/link");
  for (const [action, code, reason = "ToolError"] of [
    [() => files.read("codes/missing"), "ENOENT"],
    [() => files.read("codes"), "EISDIR"],
    [() => files.write("codes", "x"), "EISDIR"],
    [() => files.write("codes/file/below", "x"), "ENOTDIR"],
    [() => files.list("codes/missing"), "ENOENT"],
    [() => files.remove("codes/missing"), "ENOENT"],
    [() => files.remove("codes"), "ENOTEMPTY"],
    [() => files.getInfo("codes/missing"), "ENOENT", "NotFound"],
    [() => files.download("codes/missing", `${local}/missing`), "ENOENT", "NotFound"],
    [() => commands.run(["no-such-program"]), "ENOENT"],
    [() => commands.run(""), undefined],
    [() => commands.run("true", { timeout: -1 }), undefined],
    [() => commands.connect(999_999), undefined, "NotFound"],
  ]) {
    await assert.rejects(action(), { name: "ToolError", code, reason }, String(action));
  }
  assert.deepEqual([await files.exists("codes/link"), await files.exists("codes/dangling")], [true, false]);
});

test("transfers keep modification times", async () => {
  const times = { "sub/file": 1_500_000_000, sub: 1_600_000_000 };
  const timeOf = (path) => fs.statSync(`${local}/${path}`).mtimeMs / 1000;
  fs.mkdirSync(`${local}/times/sub`, { recursive: true });
  fs.writeFileSync(`${local}/times/sub/file`, "");
  for (const [name, time] of Object.entries(times)) fs.utimesSync(`${local}/times/${name}`, time, time + 0.75);
  await files.upload(`${local}/times`, "times");
  await files.upload(`${local}/times/sub/file`, "times/single");
  await files.download("times", `${local}/back`);
  await files.download("times/single", `${local}/single`);
  assert.deepEqual(["back/sub/file", "back/sub", "single"].map(timeOf), [1_500_000_000, 1_600_000_000, 1_500_000_000]);
});

test("an unknown option is an error", async () => {
  const odd = { odd: true };
  for (const call of [
    () => Sandbox.create("my-agent", { session: "node", ...odd }),
    () => Sandbox.connect("my-agent", "node", odd),
    () => Sandbox.list("my-agent", odd),
    () => commands.run("true", odd),
    () => sandbox.call("list_files", {}, odd),
    () => sandbox.runCode("1", odd),
    () => sandbox.kill(odd),
    () => files.read("odd", odd),
    () => files.write("odd", "", odd),
    () => files.list(".", odd),
    () => files.remove("odd", odd),
    () => files.download("a", "b", odd),
  ]) {
    await assert.rejects(call(), { name: "TypeError", message: /"odd" is not known/ }, String(call));
  }
  await assert.rejects(files.read("odd", { format: "blob" }), { name: "TypeError", message: /^format is 'blob'/ });
  await assert.rejects(files.read("odd", "bytes"), { name: "TypeError", message: /give an object/ });
});
