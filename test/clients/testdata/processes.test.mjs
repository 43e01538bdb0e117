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

test("a wait that follows at once gets all output without a callback", async () => {
  const size = 5_000_000;
  const cmd = `head -c ${size} /dev/zero`;
  for (const start of [() => commands.run(cmd, { background: true }), () => sandbox.pty.create({ cmd })]) {
    let received = 0;
    await (await start()).wait({ onData: (data) => (received += data.length) });
    assert.equal(received, size);
  }
});
