// What evaluation harnesses need. choices.py also has the cases that are the gateway's or the tool server's alone.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { Readable } from "node:stream";
import { test } from "node:test";

import { Ended, Lost, Sandbox } from "../../../clients/typescript/index.js";

const image = process.env.OTHER_IMAGE;
// SIGQUIT ends the tool server at once, and with it the container.
const die = "kill -QUIT 1; sleep 600";

async function create(t, options) {
  const sandbox = await Sandbox.create("my-agent", options);
  t.after(() => sandbox.kill({ now: true }));
  return sandbox;
}

test("a sandbox has its settings until killAll ends it", async (t) => {
  const metadata = { run: "1" };
  const sandbox = await create(t, {
    image,
    cpu: 0.5,
    memory: 1024,
    disk: "1.5Gi",
    network: false,
    endAfter: 86400,
    metadata,
  });
  const info = await sandbox.getInfo();
  assert.deepEqual([info.image, info.cpu, info.memory, info.disk, info.network], [image, 0.5, 1024, 1536, false]);
  assert.equal((await sandbox.commands.run("id -u; pwd")).stdout, "0\n/app\n");
  assert.equal(await Sandbox.killAll("my-agent", { metadata }), 1);
  await assert.rejects(sandbox.call("list_files"), Ended);
  await assert.rejects(create(t, { cpu: 5 }), { name: "Forbidden", reason: "SettingNotPermitted" });
  await assert.rejects(create(t, { image: "sandbox.omnia/missing:dev" }), { name: "ImageNotFound" });
});

test("sharedMemory reaches the claim", async (t) => {
  const { claim } = await (await create(t, { sharedMemory: "0.125Gi" })).getInfo();
  const stored = execFileSync("kubectl", ["get", "-n", process.env.NS, "sandboxclaim", claim, "-o", "yaml"]);
  assert.match(String(stored), /sharedMemory: 128Mi/);
});

test("commands, terminals and files have a user", async (t) => {
  const { commands, files, pty } = await create(t);
  const user = "ada";
  await commands.run("useradd --uid 1234 ada; mkdir -m 700 /tmp/private; echo a >/tmp/private/file");
  for (const timeout of [undefined, 0]) {
    assert.equal((await commands.run("id -u", { user, cwd: "/", timeout })).stdout, "1234\n");
  }
  assert.equal((await (await pty.create({ cmd: "id -u", user, cwd: "/" })).wait()).stdout, "1234\r\n");

  const local = fs.mkdtempSync(`${tmpdir()}/users-`);
  t.after(() => fs.rmSync(local, { recursive: true }));
  fs.writeFileSync(`${local}/file`, "");
  const folder = "/tmp/private";
  const file = `${folder}/file`;
  for (const [method, ...args] of [
    ["read", file],
    ["write", file, ""],
    ["write", file, Readable.from(["a"])],
    ["upload", local, folder],
    ["upload", `${local}/file`, file],
    ["download", file, `${local}/copy`],
    ["getInfo", file],
    ["makeDir", `${folder}/new`],
    ["rename", file, "/tmp/moved"],
    ["watchDir", folder, () => {}],
    ["list", folder],
    ["exists", file],
    ["remove", file],
  ]) {
    await assert.rejects(files[method](...args, { user }), { code: "EACCES" }, method);
  }
  await assert.rejects((await files.read(file, { format: "stream", user })).next(), { code: "EACCES" });
  assert.equal(await files.read(file), "a\n");
  await assert.rejects(commands.run("true", { user: "nosuchuser" }), { name: "ToolError", reason: "UnknownUser" });
});

test("with failOnLoss every call fails after a restart", async (t) => {
  const sandbox = await create(t, { failOnLoss: true });
  const { commands, files } = sandbox;
  const handle = await commands.run("sleep 600", { background: true });
  for (const call of [
    () => commands.run(die),
    () => handle.wait(),
    () => commands.run("true"),
    () => commands.run("true", { timeout: 0 }),
    () => commands.run("cat", { stdin: Buffer.alloc(8 << 20) }),
    () => files.write("a", Buffer.alloc(8 << 20)),
    () => files.exists("/"),
    () => files.read("missing", { user: "root" }),
    () => sandbox.call("list_files"),
  ]) {
    await assert.rejects(call(), Lost, String(call));
  }
});

test("a handle from connect is tied to the tool server that has the process", async (t) => {
  const { commands } = await create(t);
  const handle = await commands.connect((await commands.run("sleep 600", { background: true })).pid);
  await assert.rejects(commands.run(die, { timeout: 0 }));
  await assert.rejects(commands.list(), Lost);
  await assert.rejects(handle.wait(), { reason: "NotFound", message: /has restarted or got a new pod/ });
  assert.equal(await handle.kill(), false);
});

test("large input, output and command lines", async (t) => {
  const { commands } = await create(t, { failOnLoss: true });
  const stdin = randomBytes(50 << 20);
  const digest = createHash("sha256").update(stdin).digest("hex");
  const numbers = Array.from({ length: 1_600_000 }, (_, i) => `${i + 1}\n`).join("");
  for (const timeout of [4 * 3600, 0]) {
    assert.equal((await commands.run("sha256sum", { stdin, timeout })).stdout, `${digest}  -\n`);
    const whole = await commands.run("seq 1600000", { timeout, maxOutputBytes: numbers.length });
    assert.ok(whole.stdout === numbers && !whole.truncated);
    const end = await commands.run("seq 1600000 >&2", { timeout, maxOutputBytes: 10 << 20 });
    assert.ok(end.stderr === numbers.slice(-10 << 20) && end.truncated);
    assert.equal((await commands.run("seq 10", { timeout, maxOutputBytes: 5 })).stdout, "9\n10\n");
    assert.equal((await commands.run(`printf ${"é".repeat(1 << 19)} | wc -c`, { timeout })).stdout, "1048576\n");
  }
});
