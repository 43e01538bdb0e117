// Snapshots and forks, against a class of `kubectl sandbox init --e2b --snapshots` in a runtime that may have three
// sandboxes. STRANGERS_KEY is of another runtime with such a class.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { RateLimitError, Sandbox, SandboxNotFoundError } from "e2b";

const patient = { requestTimeoutMs: 120_000 };
const stranger = { apiKey: process.env.STRANGERS_KEY };
const source = await Sandbox.create({ ...patient, envs: { OWN: "value" }, metadata: { suite: "snapshots" } });
const prints = async (sandbox, command) => (await sandbox.commands.run(command)).stdout.trim();
const listed = async (options) => (await Sandbox.listSnapshots(options).nextItems()).map((info) => info.snapshotId);
after(() => source.kill());

test("forks have the files and settings of their source, and diverge", async (t) => {
  await source.files.write("state", "shared");
  const running = await source.commands.run("cat", { background: true, stdin: true, timeoutMs: 0 });

  const results = await source.fork({ ...patient, count: 3, timeoutMs: 3_600_000 });

  const forks = results.filter((result) => result instanceof Sandbox);
  t.after(() => Promise.all(forks.map((fork) => fork.kill())));
  assert.equal(forks.length, 2, String(results));
  assert.ok(
    results.some((result) => result instanceof RateLimitError),
    "the third is beyond the runtime's limit",
  );
  for (const fork of forks) {
    await prints(fork, 'echo " $E2B_SANDBOX_ID" >> state');
    const info = await fork.getInfo();
    assert.deepEqual(info.metadata, { suite: "snapshots" });
    assert.ok(Math.abs(info.endAt - Date.now() - 3_600_000) < 120_000, `it ends at ${info.endAt}`);
    assert.deepEqual(await fork.commands.list(), []);
  }
  for (const fork of forks) {
    assert.equal(await prints(fork, "echo $(cat state) $OWN $E2B_TEMPLATE_ID"), `shared ${fork.sandboxId} value shell`);
  }
  assert.equal(await source.files.read("state"), "shared");
  await source.commands.sendStdin(running.pid, "still running");
  await source.commands.closeStdin(running.pid);
  assert.equal((await running.wait()).stdout, "still running");
  assert.deepEqual(await listed(), []);
  assert.equal((await Sandbox.list().nextItems()).length, 3);
});

test("a pause keeps every file, and a paused sandbox can be forked", async (t) => {
  const sandbox = await Sandbox.create({ ...patient, envs: { OWN: "value" }, lifecycle: { onTimeout: "pause" } });
  t.after(() => sandbox.kill());
  const read = "echo $(cat ~/state /workspace/state /tmp/state) $OWN";
  await prints(sandbox, "echo kept | tee ~/state /workspace/state /tmp/state");
  await sandbox.commands.run("sleep 600", { background: true });

  assert.equal(await sandbox.pause(patient), true);
  assert.equal(await sandbox.pause(patient), false);
  const [fork] = await sandbox.fork(patient);
  assert.equal(await prints(fork, read), "kept kept kept value");
  await fork.kill();
  assert.equal((await sandbox.getInfo()).state, "paused");
  assert.deepEqual(await listed(), []);

  await sandbox.connect(patient);
  assert.deepEqual(await sandbox.commands.list(), []);
  await prints(sandbox, "echo later > /tmp/state");
  await sandbox.setTimeout(1000);
  while ((await sandbox.getInfo()).state !== "paused") await setTimeout(100, undefined, { signal: t.signal });
  await sandbox.connect(patient);
  assert.equal(await prints(sandbox, read), "kept kept later value");
});

test("a snapshot", async (t) => {
  await source.files.write("state", "first");
  const unnamed = await source.createSnapshot(patient);
  await source.createSnapshot({ ...patient, name: "prepared" });
  await source.files.write("state", "second");
  const named = await source.createSnapshot({ ...patient, name: "prepared", mode: "filesystem" });
  await source.files.write("state", "third");
  assert.deepEqual(unnamed.names, []);
  assert.deepEqual(named, { snapshotId: "prepared:default", names: ["prepared:default"] });

  await t.test("is listed, with filters and pages", async () => {
    const pages = source.listSnapshots({ limit: 1 });
    assert.deepEqual([await pages.nextItems(), await pages.nextItems()], [[named], [unnamed]]);
    assert.equal(pages.hasNext, false);
    assert.deepEqual(await listed({ name: "prepared" }), [named.snapshotId]);
    assert.deepEqual(await listed({ sandboxId: "0".repeat(32) }), []);
  });

  await t.test("cannot be listed, used, deleted or taken by another runtime", async () => {
    assert.deepEqual(await listed(stranger), []);
    for (const { snapshotId } of [named, unnamed]) {
      await assert.rejects(Sandbox.create(snapshotId, stranger), /was not found/);
      assert.equal(await Sandbox.deleteSnapshot(snapshotId, stranger), false);
    }
    await assert.rejects(Sandbox.createSnapshot(source.sandboxId, stranger), SandboxNotFoundError);
    await assert.rejects(Sandbox.fork(source.sandboxId, stranger), SandboxNotFoundError);
  });

  await t.test("starts a sandbox, which outlives it", async (t) => {
    for (const [template, state] of [
      [unnamed.snapshotId, "first"],
      ["prepared", "second"],
    ]) {
      // The SDK retries while the runtime is still full of sandboxes that are ending.
      const copy = await Sandbox.create(template, { ...patient, retries: 20, envs: { NEW: "new" } });
      t.after(() => copy.kill());
      assert.equal(await Sandbox.deleteSnapshot(template), true);
      assert.equal(await prints(copy, "echo $(cat state) $OWN $NEW $E2B_SANDBOX_ID"), `${state} new ${copy.sandboxId}`);
    }
  });

  await t.test("is gone once it is deleted", async () => {
    assert.deepEqual(await listed(), []);
    assert.equal(await Sandbox.deleteSnapshot(named.snapshotId), false);
    await assert.rejects(Sandbox.create(named.snapshotId), /was not found/);
  });
});

test("a snapshot with memory is refused", async () => {
  await assert.rejects(source.createSnapshot({ mode: "full" }), /cannot keep memory/);
});
