// The public methods of the unmodified SDK, against a class of `kubectl sandbox init --e2b`. SDK=e2b-older selects version 2.45.0.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, test } from "node:test";

import { statusOf, until } from "./support.js";

const { Sandbox, CommandExitError, NotFoundError, TimeoutError, Volume } = await import(process.env.SDK ?? "e2b");
const testNewest = process.env.SDK ? () => {} : test; // for methods that the older version lacks

const metadata = { suite: "sdk", odd: "a&b=c %/é" };
const sandbox = await Sandbox.create({
  envs: { OWN: "value" },
  metadata,
  timeoutMs: 900_000,
  requestTimeoutMs: 120_000,
});
const { commands, files, pty, git, sandboxId } = sandbox;
const prints = async (command, options) => (await commands.run(command, options)).stdout.trim();
const listed = async (query) => (await Sandbox.list({ query }).nextItems()).map((info) => info.sandboxId);
const printIdentity = "echo $E2B_SANDBOX $E2B_SANDBOX_ID $E2B_TEMPLATE_ID";
const identity = `true ${sandboxId} ${(await sandbox.getInfo()).templateId}`;
after(() => sandbox.kill());

test("commands.run", async () => {
  assert.equal(await prints("echo $(whoami) $HOME $PWD $OWN"), "user /home/user /home/user value");
  assert.equal(await prints("echo $PWD $OWN", { cwd: "/tmp", envs: { OWN: "other" }, user: "user" }), "/tmp other");
  const pieces = [];
  const failing = commands.run("echo out; echo err >&2; exit 3", {
    onStdout: (text) => pieces.push(text),
    onStderr: (text) => pieces.push(text),
  });
  await assert.rejects(
    failing,
    (error) => error instanceof CommandExitError && error.exitCode === 3 && error.stderr === "err\n",
  );
  assert.deepEqual(pieces.sort(), ["err\n", "out\n"]);
  await assert.rejects(commands.run("sleep 60", { timeoutMs: 300 }), TimeoutError);
  await assert.rejects(commands.run("true", { user: "root" }), /runs everything as user/);
});

test("E2B's variables name the sandbox, unless the caller sets them", async () => {
  assert.equal(await prints(printIdentity), identity);
  assert.equal(await prints("echo $E2B_SANDBOX_ID", { envs: { E2B_SANDBOX_ID: "own" } }), "own");
  let screen = "";
  const terminal = await pty.create({ cols: 80, rows: 24, onData: (data) => (screen += Buffer.from(data)) });
  await pty.sendInput(terminal.pid, Buffer.from(`${printIdentity}\n`));
  await until("the terminal shows them", () => screen.includes(identity));
  await pty.kill(terminal.pid);
});

test("commands.list, sendStdin, closeStdin, connect and kill", async () => {
  const cat = await commands.run("cat", { background: true, stdin: true });
  assert.ok((await commands.list()).some(({ pid }) => pid === cat.pid));
  await cat.disconnect();
  const again = await commands.connect(cat.pid);
  await commands.sendStdin(cat.pid, "é");
  await commands.closeStdin(cat.pid);
  assert.equal((await again.wait()).stdout, "é");
  assert.equal(await commands.kill(cat.pid), false);

  const sleeping = await commands.run("sleep 60", { background: true });
  assert.equal(await sleeping.kill(), true);
  await assert.rejects(sleeping.wait(), CommandExitError);
});

testNewest("commands.streamInput", async () => {
  const head = await commands.run("head -n 2", { background: true, stdin: true });
  const input = commands.streamInput(head.pid);
  await input.send("a\n");
  await input.send("b\n");
  await input.close();
  assert.equal((await head.wait()).stdout, "a\nb\n");
});

test("pty", async () => {
  let screen = "";
  const onData = (data) => (screen += Buffer.from(data));
  const terminal = await pty.create({ cols: 80, rows: 24, onData });
  await terminal.disconnect();
  await pty.connect(terminal.pid, { onData });
  await pty.resize(terminal.pid, { cols: 132, rows: 50 });
  await pty.sendInput(terminal.pid, Buffer.from("stty size\n"));
  await until("the terminal shows its size", () => screen.includes("50 132"));
  assert.equal(await pty.kill(terminal.pid), true);
});

test("files.write, writeFiles and read", async () => {
  const large = randomBytes(3 << 20);
  assert.equal((await files.write("dir/text", "é")).path, "/home/user/dir/text");
  await files.write("dir/large", new Blob([large]));
  await files.write("dir/zipped", "zipped", { gzip: true });
  await files.write("dir/streamed", new Blob(["streamed"]).stream(), { useOctetStream: true });
  await files.writeFiles([
    { path: "dir/sub/a", data: "a" },
    { path: "~/dir/sub/b", data: "" },
  ]);
  assert.deepEqual(
    await Promise.all(["text", "zipped", "streamed", "sub/a", "sub/b"].map((name) => files.read(`dir/${name}`))),
    ["é", "zipped", "streamed", "a", ""],
  );
  assert.ok(large.equals(await files.read("dir/large", { format: "bytes" })));
  assert.equal((await files.read("dir/large", { format: "blob" })).size, large.length);
  assert.equal(await new Response(await files.read("dir/text", { format: "stream" })).text(), "é");
  await assert.rejects(files.read("missing"), NotFoundError);
});

test("files.makeDir, rename, list, getInfo, exists and remove", async () => {
  assert.deepEqual([await files.makeDir("tree/deep"), await files.makeDir("tree/deep")], [true, false]);
  await files.write("/tmp/a", "abc");
  assert.equal((await files.rename("/tmp/a", "tree/deep/b")).name, "b");
  assert.deepEqual(
    (await files.list("tree", { depth: 2 })).map(({ name, type }) => `${name} ${type}`),
    ["deep dir", "b file"],
  );
  const { size, owner, permissions, modifiedTime } = await files.getInfo("tree/deep/b");
  assert.deepEqual([size, owner, permissions, modifiedTime instanceof Date], [3, "user", "-rw-r--r--", true]);
  await files.remove("tree");
  assert.equal(await files.exists("tree"), false);
});

test("files.watchDir", async () => {
  const events = [];
  await files.makeDir("watched/deep");
  const watch = await files.watchDir("watched", ({ name, type }) => events.push(`${type} ${name}`), {
    recursive: true,
  });
  await files.write("watched/deep/a", "a");
  await until("the change is reported", () => events.includes("write deep/a"));
  await watch.stop();
});

test("git", async () => {
  await git.init("origin", { bare: true, initialBranch: "main" });
  await git.init("repo", { initialBranch: "main" });
  await git.configureUser("Agent", "agent@example.com");
  await git.setConfig("core.abbrev", "9");
  assert.equal(await git.getConfig("core.abbrev"), "9");
  await files.write("repo/a", "a");
  await git.add("repo");
  await git.commit("repo", "Add a");
  await git.remoteAdd("repo", "origin", "/home/user/origin");
  assert.equal(await git.remoteGet("repo", "origin"), "/home/user/origin");
  await git.push("repo", { remote: "origin", branch: "main" });
  await git.clone("/home/user/origin", { path: "copy" });
  await git.pull("copy");
  await git.createBranch("copy", "topic");
  assert.equal((await git.branches("copy")).currentBranch, "topic");
  await git.checkoutBranch("copy", "main");
  await git.deleteBranch("copy", "topic");
  await files.write("copy/a", "changed");
  await git.restore("copy", { paths: ["a"] });
  await git.reset("copy", { mode: "hard" });
  assert.equal((await git.status("copy")).isClean, true);
});

test("getHost leads to a port, with the traffic token", async () => {
  const server = await commands.run("python3 -m http.server 3000 --bind 127.0.0.1", { background: true });
  const withToken = { "e2b-traffic-access-token": sandbox.trafficAccessToken };
  await until("the server answers", async () => (await statusOf(sandbox.getHost(3000), withToken)) === 200);
  assert.equal(await statusOf(sandbox.getHost(3000)), 403);
  await server.kill();
});

test("getInfo, list, setTimeout and connect", async () => {
  const endsIn = async () => ((await Sandbox.getInfo(sandboxId)).endAt - Date.now()) / 1000;
  const info = await sandbox.getInfo();
  assert.deepEqual(
    [info.sandboxId, info.state, info.templateId, info.metadata, info.cpuCount],
    [sandboxId, "running", "shell", metadata, 1],
  );
  assert.deepEqual(await listed({ metadata, state: ["running"] }), [sandboxId]);
  assert.deepEqual(await listed({ metadata: { suite: "none" } }), []);
  assert.deepEqual(await listed({ metadata, state: ["paused"] }), []);

  await sandbox.setTimeout(7_200_000);
  await Sandbox.connect(sandboxId, { timeoutMs: 60_000 });
  assert.ok((await endsIn()) > 7000, "connect never shortens");
  await Sandbox.setTimeout(sandboxId, 900_000);
  assert.ok((await endsIn()) < 902, "setTimeout does");
});

test("getMetrics", async () => {
  await sandbox.files.write("measured", "some bytes");
  await until("the file counts", async () => (await sandbox.getMetrics()).slice(1).at(-1)?.diskUsed > 0);
  const [first, ...later] = await sandbox.getMetrics();
  assert.ok(first.cpuCount >= 1 && first.diskTotal > first.diskUsed, JSON.stringify(first));
  assert.ok(later.every(({ timestamp }) => timestamp >= first.timestamp));
  const range = await Sandbox.getMetrics(sandboxId, { start: first.timestamp, end: first.timestamp });
  assert.deepEqual(range[0], first);
  assert.deepEqual(await sandbox.getMetrics({ end: new Date(first.timestamp - 1000) }), []);
});

test("what is not supported says what to use", async () => {
  await sandbox.updateNetwork({ denyOut: ["0.0.0.0/0"] });
  await assert.rejects(sandbox.updateNetwork({ allowOut: ["example.com"] }), /kubectl sandbox allow/);
  await assert.rejects(Volume.create("any"), /init --volume/);
  await assert.rejects(Sandbox.create({ volumeMounts: { "/data": "any" } }), /no such volume/);
  await assert.rejects(Sandbox.create("shell", { mcp: { any: {} } }), /MCP gateway is not supported/);
  await assert.rejects(Sandbox.create("unknown"), /unknown/);
  for (const url of [await sandbox.downloadUrl("a"), await sandbox.uploadUrl("a")]) {
    const { pathname, search } = new URL(url);
    assert.match(
      await (await fetch(process.env.E2B_SANDBOX_URL + pathname + search)).text(),
      /use files.read and files.write/,
    );
  }
});

testNewest("a pause with memory is refused", async () => {
  await assert.rejects(sandbox.pause({ keepMemory: true }), /cannot keep memory/);
});

test("a pause keeps files and variables, and not processes", async () => {
  await files.write("kept", "kept");
  await (await commands.run("sleep 600", { background: true, timeoutMs: 0 })).disconnect();
  assert.deepEqual([await sandbox.pause(), await sandbox.betaPause()], [true, false]);
  assert.deepEqual(await sandbox.getMetrics(), []);
  assert.deepEqual(await listed({ metadata, state: ["paused"] }), [sandboxId]);
  await until("it does not run", async () => !(await sandbox.isRunning()));

  await sandbox.connect({ requestTimeoutMs: 120_000 });
  assert.equal(await sandbox.isRunning(), true);
  assert.equal(await prints("echo $(cat kept) $OWN"), "kept value");
  assert.equal(await prints(printIdentity), identity);
  assert.deepEqual(await commands.list(), []);
});

test("the variables outlive a restart of the container", async () => {
  const server = "cut -d' ' -f22 /proc/1/stat"; // when it started
  const before = await prints(server);
  await assert.rejects(commands.run("kill 1; sleep 600"));
  await until("it has restarted", async () => (await prints(server).catch(() => before)) !== before);
  assert.equal(await prints(`${printIdentity} $OWN`), `${identity} value`);
});

test("kill", async () => {
  assert.deepEqual([await Sandbox.kill(sandboxId), await Sandbox.kill(sandboxId)], [true, false]);
  await assert.rejects(Sandbox.connect(sandboxId), NotFoundError);
  await until("it does not run", async () => !(await sandbox.isRunning()));
  await assert.rejects(commands.run("true"), /not found|not running/);
});
