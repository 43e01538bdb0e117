// Background processes: long command lines, and what they leave running.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Sandbox } from "../../../clients/typescript/index.js";

const sandbox = await Sandbox.create("my-agent");
const { commands } = sandbox;
after(() => sandbox.kill());

test("kill reaches what an ended command has left", async () => {
  const job = await commands.run("exec 9>lock; flock 9; setsid sleep 600 &", { background: true });
  assert.equal((await job.wait()).exitCode, 0);
  assert.equal((await commands.run("flock -n lock true")).exitCode, 1);
  assert.equal(await job.kill(), true);
  assert.equal((await commands.run("flock -n lock true")).exitCode, 0);
  assert.equal(await commands.kill(job.pid), false);
});

test("a long command line runs", async () => {
  const job = await commands.run(`wc -c <<'END'\n${"x".repeat(139_999)}\nEND`, { background: true });
  assert.equal((await job.wait()).stdout, "140000\n");
});

test("a result says if output may be missing", async () => {
  assert.equal((await commands.run("sleep 600 &")).outputMayBeMissing, true);
  assert.equal((await commands.run("true")).outputMayBeMissing, undefined);
});

test("a wait that follows at once gets all output without a callback", async () => {
  const size = 5_000_000;
  const cmd = `head -c ${size} /dev/zero`;
  for (const start of [() => commands.run(cmd, { background: true }), () => sandbox.pty.create({ cmd })]) {
    let received = 0;
    await (await start()).wait({ onData: (data) => (received += data.length) });
    assert.equal(received, size);
  }
});

test("a handle keeps the order of calls that are not awaited", async () => {
  const keys = "the quick brown dog jumps";
  const job = await commands.run("tr -s x", { background: true, stdin: true });
  await Promise.all([
    assert.rejects(job.resize({ rows: 1, cols: 1 }), { name: "ToolError" }), // It has no terminal.
    ...["x".repeat(3_000_000), ...keys].map((key) => job.sendStdin(key)),
    job.closeStdin(),
  ]);
  assert.equal((await job.wait()).stdout, `x${keys}`);

  const terminal = await sandbox.pty.create({ cmd: "read -r; stty size" });
  const resized = Array.from({ length: 30 }, (_, index) => terminal.resize({ rows: index + 1, cols: 80 }));
  await Promise.all([...resized, ...[...keys, "\n"].map((key) => terminal.sendStdin(key))]);
  assert.equal((await terminal.wait()).stdout, `${keys}\r\n30 80\r\n`);
});

test("kill does not wait for input that blocks", async () => {
  const job = await commands.run("sleep 600", { background: true, stdin: true });
  const refused = assert.rejects(job.sendStdin(new Uint8Array(3 << 20)), { name: "ToolError" });
  assert.equal(await job.kill(), true);
  await refused;
});
