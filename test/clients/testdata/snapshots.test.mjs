// Snapshots and forks of a sandbox without full root. OTHER_KEY is a key of the runtime "agent".
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

import { Client, Forbidden, Sandbox, SnapshotNotFound } from "../../../clients/typescript/index.js";

const runtime = "my-agent";

const kubectl = (...args) => execFileSync("kubectl", ["-n", process.env.NS, ...args], { encoding: "utf8" });

/** Returns the objects, including those that are deleted but whose archive is still stored. */
function objectsOf({ session }) {
  const { items } = JSON.parse(kubectl("get", "sandboxsnapshots", "-o", "json"));
  return items.filter(({ spec }) => spec.origin.sessionID === session).map(({ metadata }) => metadata.name);
}

async function listed({ session }) {
  const snapshots = await Sandbox.listSnapshots(runtime);
  return snapshots.filter((item) => item.session === session).map(({ id, name }) => [id, name]);
}

async function create(t, options) {
  const sandbox = await Sandbox.create(runtime, options);
  t.after(() => sandbox.kill({ now: true }));
  return sandbox;
}

test("a name moves, and a deletion harms no sandbox", async (t) => {
  const source = await create(t);
  await source.files.write("version", "1");
  const first = await source.snapshot("base");
  assert.deepEqual([first.name, first.session, first.image], ["base", source.session, (await source.getInfo()).image]);
  assert.ok(first.size > 0);
  assert.equal(first.expiresAt, undefined);
  assert.deepEqual(await listed(source), [[first.id, "base"]]);
  const older = await create(t, { snapshot: first });

  await source.files.write("version", "2");
  const second = await source.snapshot("base", { keep: true });
  assert.equal(second.expiresAt, undefined);
  assert.deepEqual(await listed(source), [[second.id, "base"]]);
  const newer = await create(t, { snapshot: "base" });

  assert.equal(await Sandbox.deleteSnapshot(runtime, "base"), true);
  assert.equal(await Sandbox.deleteSnapshot(runtime, "base"), false);
  await assert.rejects(create(t, { snapshot: "base" }), SnapshotNotFound);
  for (const [sandbox, version] of [
    [older, "1"],
    [newer, "2"],
  ]) {
    assert.equal(await sandbox.files.read("version"), version);
    assert.equal(await (await Sandbox.connect(runtime, sandbox.session)).files.read("version"), version);
  }
});

test("a snapshot without a name expires unless it is kept", async (t) => {
  const source = await create(t);
  const expiring = await source.snapshot();
  const kept = await source.snapshot(undefined, { keep: true });
  for (const { id } of [expiring, kept]) t.after(() => Sandbox.deleteSnapshot(runtime, id));
  assert.ok(expiring.expiresAt > expiring.createdAt);
  assert.equal(kept.expiresAt, undefined);
});

test("forks inherit and diverge", async (t) => {
  const metadata = { run: "forks" };
  const source = await create(t, { envs: { COLOUR: "green" }, metadata });
  await source.files.write("log", "source\n");
  const forks = await source.fork(3);
  await Promise.all(forks.map(({ commands }, number) => commands.run(`echo $COLOUR ${number} >>log`)));
  const logs = await Promise.all([source, ...forks].map(({ files }) => files.read("log")));
  assert.deepEqual(logs, ["source\n", "source\ngreen 0\n", "source\ngreen 1\n", "source\ngreen 2\n"]);

  assert.deepEqual(await listed(source), []);
  const stored = objectsOf(source);
  assert.equal(stored.length, 1);
  assert.equal(await Sandbox.killAll(runtime, { metadata }), 4);
  kubectl("wait", "--for=delete", "--timeout=2m", `sandboxsnapshot/${stored[0]}`);
});

test("a fork with a new pod gets its files back", async (t) => {
  const source = await create(t);
  await source.files.write("version", "1");
  const [fork] = await source.fork();
  t.after(() => fork.kill({ now: true }));
  await fork.files.write("version", "2");
  kubectl("delete", "pods", "--all");
  await assert.rejects(fork.files.read("version"), { name: "Lost" });
  const { stdout, notice } = await fork.commands.run("cat version");
  assert.equal(stdout, "1");
  assert.match(notice, /snapshot/);
  const { restoredTo, at } = await fork.lastDisruption();
  assert.ok(restoredTo <= at);
});

test("another runtime has no access", async (t) => {
  const snapshot = await (await create(t)).snapshot("private");
  const client = new Client({ token: process.env.OTHER_KEY });
  t.after(() => client.close());
  assert.deepEqual(await Sandbox.listSnapshots("agent", { client }), []);
  await assert.rejects(Sandbox.listSnapshots(runtime, { client }), Forbidden);
  for (const reference of [snapshot.name, snapshot.id]) {
    await assert.rejects(Sandbox.create("agent", { snapshot: reference, client }), SnapshotNotFound);
    assert.equal(await Sandbox.deleteSnapshot("agent", reference, { client }), false);
    await assert.rejects(Sandbox.deleteSnapshot(runtime, reference, { client }), Forbidden);
  }
  assert.equal(await Sandbox.deleteSnapshot(runtime, snapshot), true);
});
