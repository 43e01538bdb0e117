// How commands end, and what they leave running. SDK=e2b-older selects version 2.45.0.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { until } from "./support.js";

const { Sandbox, TimeoutError } = await import(process.env.SDK ?? "e2b");

const sandbox = await Sandbox.create({ timeoutMs: 900_000, requestTimeoutMs: 120_000 });
const { commands, files, pty } = sandbox;
after(() => sandbox.kill());

const prints = async (command) => (await commands.run(command)).stdout.trim();
const server = (port) => `python3 -m http.server --bind 127.0.0.1 ${port}`; // It logs each request before it answers.
const answers = async (port) => {
  const get = `python3 -c 'import http.client as h; c = h.HTTPConnection("127.0.0.1", ${port}); c.request("GET", "/"); c.getresponse()'`;
  return (await prints(`${get} 2>/dev/null && echo yes || true`)) === "yes";
};

/** Runs a command until its deadline. On a slow machine it tries longer ones, until the command has created a file. */
async function runUntilDeadline(command, file) {
  for (let timeoutMs = 1000; ; timeoutMs *= 2) {
    const handle = await commands
      .run(command, { background: true, timeoutMs })
      .catch((error) => assert.ok(error instanceof TimeoutError, error));
    if (!handle) continue;
    await assert.rejects(handle.wait(), TimeoutError);
    await until("the process has ended", async () => !(await commands.list()).some(({ pid }) => pid === handle.pid));
    if (await files.exists(file)) return handle;
    await handle.kill();
    await files.remove(file);
  }
}

test("the deadline ends a launcher, and its server keeps answering until kill", async () => {
  await files.write("dev.sh", `${server(8001)} &\n: >launched\nwait`);
  const handle = await runUntilDeadline("sh dev.sh", "launched");
  await until("the server answers", () => answers(8001));
  assert.equal(await handle.kill(), true);
  assert.equal(await answers(8001), false);
});

test("the deadline ends the last program of a list", async () => {
  const handle = await runUntilDeadline(": >listed && sleep 600", "listed");
  assert.equal(await handle.kill(), false);
});

test("a finished command is not waited for, and kill leaves its server running", async () => {
  const handle = await commands.run(`nohup ${server(8002)} & echo started`, { background: true });
  assert.equal((await handle.wait()).exitCode, 0);
  assert.equal(await handle.kill(), false);
  await until("the server answers", () => answers(8002));
});

test("what a child writes after its command has ended is discarded", async () => {
  const handle = await commands.run("mkfifo gate; (cat gate; echo late && : >wrote) & echo early", {
    background: true,
  });
  assert.equal((await handle.wait()).stdout, "early\n");
  await commands.run("echo > gate");
  await until("the child has written", () => files.exists("wrote"));
  assert.equal((await (await commands.connect(handle.pid)).wait()).stdout, "");
});

test("Python's output arrives while it runs", async () => {
  const handle = await commands.run(`python3 -c 'import time; print("ready"); time.sleep(600)'`, {
    background: true,
    timeoutMs: 0,
  });
  await until("the line arrives", () => handle.stdout === "ready\n");
  await handle.kill();
});

test("a command line of 140 kB runs, with its input and the image's PATH", async () => {
  const line = `wc -c <<'END'\n${"x".repeat(139_999)}\nEND\ncat; echo $PATH`;
  const handle = await commands.run(line, { background: true, stdin: true });
  await commands.sendStdin(handle.pid, "input\n");
  await commands.closeStdin(handle.pid);
  assert.equal((await handle.wait()).stdout, `140000\ninput\n${await prints("echo $PATH")}\n`);
});

test("a terminal has the image's PATH", async () => {
  let screen = "";
  const terminal = await pty.create({
    cols: 500,
    rows: 24,
    timeoutMs: 0,
    onData: (data) => (screen += Buffer.from(data)),
  });
  await pty.sendInput(terminal.pid, Buffer.from("echo $PATH\n"));
  await until("the terminal shows it", () => screen.includes("/.cargo/bin"));
  await terminal.kill();
});

test("setsid becomes its command, as at E2B", async () => {
  const failure = await commands.run("setsid sh -c 'echo hi; exit 3'").catch((error) => error);
  assert.deepEqual([failure.exitCode, failure.stdout], [3, "hi\n"]);
});

test("a folder, a file and a missing path get the words of E2B", async () => {
  await assert.rejects(files.read("/tmp"), /is a directory/);
  await assert.rejects(files.read("/tmp/missing"), /does not exist/);
  await assert.rejects(files.list("/etc/passwd"), /not a directory/);
  await assert.rejects(files.makeDir("/etc/passwd"), /already exists/);
});
