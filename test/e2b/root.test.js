// Users and the network, against a class of `kubectl sandbox init --e2b --full-root --internet --snapshots=false`.
// SDK=e2b-older selects version 2.45.0.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { after, test } from "node:test";

import { until } from "./support.js";

const { Sandbox, CommandExitError, Template } = await import(process.env.SDK ?? "e2b");

const sandbox = await Sandbox.create({ allowInternetAccess: false, timeoutMs: 86_400_000, requestTimeoutMs: 120_000 });
const { commands, files, pty } = sandbox;
const prints = async (command, options) => (await commands.run(command, options)).stdout.trim();
const [root, ann] = [{ user: "root" }, { user: "ann" }];
await commands.run("useradd --create-home ann && mkdir -m 700 /secret && echo hidden > /secret/file", root);
after(() => sandbox.kill());

test("allowInternetAccess: false gives up the network of the class", () => {
  const specOf = (kind) => JSON.parse(execSync(`kubectl get -n $NS ${kind} -o json`).toString()).items[0].spec;
  assert.equal(specOf("sandboxclasses").connections.length, 1);
  assert.equal(specOf("sandboxes").egress, undefined);
  assert.deepEqual(specOf("networkpolicies").egress ?? [], []);
});

test("a command runs as its user", async () => {
  const identity = "echo $(whoami) $HOME $PWD";
  assert.equal(await prints(identity), "user /home/user /home/user");
  assert.equal(await prints(identity, root), "root /root /root");
  assert.equal(await prints(identity, ann), "ann /home/ann /home/ann");
  await assert.rejects(commands.run("true", { user: "unknown" }), /unknown/);
});

test("a terminal runs as its user", async () => {
  let screen = "";
  const terminal = await pty.create({ ...ann, cols: 80, rows: 24, onData: (data) => (screen += Buffer.from(data)) });
  await pty.sendInput(terminal.pid, Buffer.from("echo I am $(whoami)\n"));
  await until("the terminal shows its user", () => screen.includes("I am ann"));
  await pty.kill(terminal.pid);
});

test("files have the home, the owner and the permissions of their user", async () => {
  assert.equal((await files.write("folder/own", "text", ann)).path, "/home/ann/folder/own");
  assert.equal((await files.getInfo("folder/own", ann)).owner, "ann");
  assert.equal(await files.read("/secret/file", root), "hidden\n");
  for (const call of [
    () => files.read("/secret/file", ann),
    () => files.write("/secret/new", "", ann),
    () => files.list("/secret", ann),
    () => files.makeDir("/secret/new", ann),
    () => files.rename("/secret/file", "taken", ann),
    () => files.remove("/secret/file", ann),
    () => files.watchDir("/secret", () => {}, ann),
  ]) {
    await assert.rejects(call, /permission denied/i, String(call));
  }
});

test("the user with sudo reaches any path and owns what it writes, but its commands do not", async () => {
  await commands.run("mkdir -m 700 /closed && echo old > /closed/old && touch /closed/other", root);
  assert.equal(await files.read("/closed/old"), "old\n");
  await files.write("/closed/old", "new");
  await files.write("/closed/a/b.txt", "text");
  await files.makeDir("/closed/c");
  await files.rename("/closed/other", "/closed/moved");
  await files.remove("/closed/moved");
  const entries = await files.list("/closed", { ...root, depth: 2 });
  const owners = entries.map(({ name, owner, group }) => `${name} ${owner}:${group}`);
  assert.deepEqual(owners.sort(), ["a user:user", "b.txt user:user", "c user:user", "old user:user"]);
  await assert.rejects(commands.run("cat /closed/old"), CommandExitError);
  await assert.rejects(commands.run("true", { cwd: "/closed" }), /may not enter/);
  const likeOurPackages = { method: "POST", body: "text", headers: { "X-Access-Token": sandbox.trafficAccessToken } };
  assert.equal((await fetch(`${process.env.E2B_SANDBOX_URL}/files?path=/closed/old`, likeOurPackages)).status, 403);
});

test("without sudo, the user has only its own permissions", async () => {
  execSync("kubectl patch -n $NS sbc my-agent-shell --type=merge -p 'spec: {user: {sudo: false}}'");
  const plain = await Sandbox.create({ allowInternetAccess: false, requestTimeoutMs: 120_000 });
  await assert.rejects(plain.files.write("/new/a.txt", ""), /permission denied/i);
  await plain.kill();
});

test("a timeout may be a whole day", async () => {
  const endsInADay = async () => (await sandbox.getInfo()).endAt - Date.now() > 86_000_000;
  assert.ok(await endsInADay());
  await sandbox.setTimeout(900_000);
  await Sandbox.connect(sandbox.sandboxId, { timeoutMs: 86_400_000 });
  assert.ok(await endsInADay());
  await sandbox.setTimeout(900_000);
  await sandbox.setTimeout(86_400_000);
  assert.ok(await endsInADay());
});

test("a class without snapshots says what a pause, a snapshot and a build need", async () => {
  await assert.rejects(sandbox.createSnapshot(), /snapshots/);
  await assert.rejects(Template.build(Template().fromImage("example.com/image"), "any"), /init --snapshots/);
  await assert.rejects(sandbox.pause(), /has no filesystem.workspace/);
  assert.equal(await prints("echo running"), "running");
});

test("a command whose pod is deleted has an error, and no exit code", async () => {
  const sleeping = await commands.run("sleep 600", { background: true, timeoutMs: 0 });
  execSync("kubectl delete -n $NS pods --all --wait=false");
  await assert.rejects(sleeping.wait(), (error) => !(error instanceof CommandExitError));
});
