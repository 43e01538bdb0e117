// What snapshots, forks and proposals send, and what they leave behind when they fail, against a scripted server.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";
import { after, beforeEach, test } from "node:test";

import { Client, Sandbox } from "omnia-sandboxes";

const ok = (body) => (response) => response.setHeader("Content-Type", "application/json").end(JSON.stringify(body));
const refusal =
  (code, reason, message = "refused") =>
  (response) => {
    response.writeHead(code, { "Omnia-Reason": reason }).end(JSON.stringify({ code, message }));
  };
const noRoute = (response) => response.writeHead(404).end();
const hang = () => {};

const createdAt = "2026-01-02T03:00:00.000000Z";
const origin = { sessionID: "source" };
const item = { id: "snap-1", phase: "Ready", origin, image: "debian", bytes: 3 << 20, createdAt };
const snapshot = (fields) => ok({ ...item, ...fields });
const confirmed = ok({ token: "t", settings: { snapshot: "snap-1" } });
const defaults = {
  snapshot: ok(item),
  acquire: confirmed,
  info: confirmed,
  "delete-snapshot": ok({ deleted: true }),
  health: (response) => response.writeHead(204, { "Omnia-Boot-Id": "first" }).end(),
};

// Each action has its own answers, because the requests of forks arrive in any order.
let answers = {};
let requests = [];
const server = http.createServer(async (request, response) => {
  const [, action] = request.url.replace(/^\/api/, "").split(/[/?]/);
  const body = await text(request).catch(() => "{}"); // A fork that is cancelled may break its request off.
  requests.push({ action, url: request.url, body });
  (answers[action]?.shift() ?? defaults[action] ?? ok({ result: {} }))(response);
});
await once(server.listen(0, "127.0.0.1").unref(), "listening");
const client = new Client({ url: `http://127.0.0.1:${server.address().port}`, token: "t", namespace: "team" });
const create = (options) => Sandbox.create("agent", { client, ...options });
const source = await create({ session: "source", sandbox: "a", instance: "b" });
after(() => client.close());
beforeEach(() => script());

function script(next = {}) {
  answers = next;
  requests = [];
}

const actions = () => requests.map(({ action }) => action);
const sent = (wanted) => requests.filter(({ action }) => action === wanted);
const paths = (action) =>
  sent(action)
    .map(({ url }) => url.split("/team/")[1])
    .sort();
const bodies = (action) => sent(action).map(({ body }) => JSON.parse(body));

test("a wrong argument is named before any request", async () => {
  for (const [option, call, values] of [
    ["name", (name) => source.snapshot(name), ["", "a b", "-a", "a\n", "a".repeat(129), 1, { name: "a" }]],
    ["name", (name) => source.snapshot(name), [`snap-${"a".repeat(20)}`]],
    ["keep", (keep) => source.snapshot("a", { keep }), ["yes"]],
    ["onProgress", (onProgress) => source.snapshot("a", { onProgress }), ["log"]],
    ["count", (count) => source.fork(count), [0, 101, 1.5, "2", null, { count: 2 }]],
    ["failOnLoss", (failOnLoss) => source.fork(1, { failOnLoss }), ["yes"]],
    ["snapshot", (snapshot) => create({ snapshot }), ["", "a/b", 1, null, {}]],
    ["snapshot", (snapshot) => Sandbox.deleteSnapshot("agent", snapshot, { client }), ["", undefined]],
  ]) {
    for (const value of values) {
      await assert.rejects(call(value), { name: "TypeError", message: RegExp(`^${option} is .*: give`) });
    }
  }
  await assert.rejects(source.fork(1, { envs: {} }), /"envs" is not known/);
  assert.deepEqual(actions(), []);
});

test("a snapshot repeats one request, and reports the progress", async () => {
  const heard = [];
  const breakOff = (response) => response.write("{", () => response.destroy());
  const running = snapshot({ phase: "Running", reason: "Archiving", bytes: 1 << 19 });
  script({ snapshot: [breakOff, refusal(409, "NotBound", "restoring"), running, snapshot({ name: "base" })] });
  assert.deepEqual(await source.snapshot("base", { keep: true, onProgress: (text) => heard.push(text) }), {
    id: "snap-1",
    name: "base",
    size: 3 << 20,
    session: "source",
    image: "debian",
    createdAt: new Date(createdAt),
  });
  assert.deepEqual(heard.slice(1), ["restoring", "Archiving: 0.5 MiB stored"]);
  const [first] = bodies("snapshot");
  assert.deepEqual(bodies("snapshot"), Array(4).fill({ ...first, name: "base", keep: true }));
  await source.snapshot();
  assert.notEqual(bodies("snapshot").at(-1).requestID, first.requestID);
});

test("a failed snapshot throws its reason, and is deleted", async () => {
  script({ snapshot: [snapshot({ phase: "Failed", reason: "Interrupted", message: "the store went away" })] });
  await assert.rejects(source.snapshot(), { name: "SnapshotFailed", reason: "Interrupted", message: /went away/ });
  assert.deepEqual(actions(), ["snapshot", "delete-snapshot"]);
});

test("a refusal is final", async () => {
  for (const [reason, answer] of [
    ["Unsupported", noRoute],
    ["MaxSnapshots", refusal(403, "MaxSnapshots")],
  ]) {
    for (const method of ["snapshot", "fork"]) {
      script({ snapshot: [answer] });
      await assert.rejects(source[method](), { reason });
      assert.deepEqual(actions(), ["snapshot"]);
    }
  }
});

test("a cancelled snapshot is deleted, unless it has already taken over its name", async () => {
  for (const [phase, deletions] of [
    ["Running", 2],
    ["Ready", 0],
  ]) {
    const abort = new AbortController();
    script({ snapshot: [() => abort.abort(), snapshot({ phase, name: "base" })] });
    await assert.rejects(source.snapshot("base", { signal: abort.signal }), { name: "AbortError" });
    const [first, second] = bodies("snapshot");
    assert.deepEqual(second, { requestID: first.requestID, waitSeconds: 0 });
    assert.deepEqual(bodies("delete-snapshot"), Array(deletions).fill({ snapshot: "snap-1" }));
  }
});

test("listSnapshots reads all pages, and deleteSnapshot takes the ID of a snapshot", async () => {
  const second = { ...item, id: "snap-2", name: "base", expiresAt: "2026-01-09T03:00:00Z" };
  script({ snapshots: [ok({ items: [item], continue: "next" }), ok({ items: [second] })] });
  const listed = await Sandbox.listSnapshots("agent", { client });
  assert.deepEqual(
    listed.map(({ id }) => id),
    ["snap-1", "snap-2"],
  );
  assert.deepEqual(
    listed.map(({ expiresAt }) => expiresAt),
    [undefined, new Date(second.expiresAt)],
  );
  assert.deepEqual(bodies("snapshots"), [{}, { continue: "next" }]);
  assert.equal(await Sandbox.deleteSnapshot("agent", listed[1], { client }), true);
  assert.deepEqual(bodies("delete-snapshot"), [{ snapshot: "snap-2" }]);
  assert.deepEqual([...paths("snapshots"), ...paths("delete-snapshot")], ["agent", "agent", "agent"]);
});

test("create never returns a sandbox without the snapshot", async () => {
  for (const answer of [ok({}), ok({ settings: { snapshot: "other" } })]) {
    script({ acquire: [answer] });
    await assert.rejects(create({ snapshot: "base" }), { reason: "Unsupported", message: /did not confirm snapshot/ });
    assert.deepEqual(actions(), ["acquire", "end"]);
  }
  script({ acquire: [refusal(404, "SnapshotNotFound")] });
  await assert.rejects(create({ snapshot: "base" }), { name: "SnapshotNotFound" });
});

test("later acquires do not name the snapshot, but check it", async () => {
  for (const sandbox of [await create({ snapshot: "snap-1" }), ...(await source.fork())]) {
    assert.match(sandbox.mcpUrl, /mustExist=true$/);
    script({ acquire: [ok({ token: "t" })] });
    await assert.rejects(sandbox.commands.run("true"), { name: "Ended", message: /no longer has the snapshot/ });
    assert.deepEqual(bodies("acquire"), [{ issueToken: true }]);
  }
});

test("a snapshot checks the settings without resuming the sandbox", async () => {
  const sandbox = await create({ snapshot: "snap-1" });
  script({ info: [confirmed, ok({})] });
  await sandbox.snapshot();
  assert.deepEqual(actions(), ["info", "snapshot"]);
  await assert.rejects(sandbox.snapshot(), { name: "Ended", message: /no longer has the snapshot/ });
});

test("suspend returns only when the snapshot has ended", async () => {
  const suspending = ok({ suspending: true });
  script({ suspend: [suspending, suspending, ok({})] });
  await source.suspend();
  assert.deepEqual(actions(), Array(3).fill("suspend"));
  script({ suspend: [suspending, refusal(422, "SuspensionFailed", "too large")] });
  await assert.rejects(source.suspend(), { name: "SnapshotFailed", message: /too large/ });
});

test("forks share one snapshot, which is then deleted", async () => {
  const heard = [];
  script({ acquire: [refusal(503, "NotReady", "Restoring")] });
  const forks = await source.fork(3, { onProgress: (text) => heard.push(text) });
  assert.deepEqual(actions(), ["snapshot", "info", ...Array(4).fill("acquire"), "delete-snapshot"]);
  assert.equal(bodies("snapshot")[0].ttlSeconds, 3600);
  assert.deepEqual(bodies("acquire")[0], { settings: { snapshot: "snap-1" }, fork: true, waitSeconds: 2 });
  assert.deepEqual([...new Set(paths("acquire"))], forks.map(({ session }) => `agent/${session}/a?instance=b`).sort());
  assert.match(heard.join("\n"), /^fork [123] of 3: Restoring$/);
});

test("a fork has the time that its source has left", async () => {
  const times = { keepUntil: "2026-01-02T03:01:00Z", endAt: "2026-01-02T04:00:00Z" };
  for (const [info, options, expected] of [
    [times, {}, [60, 3600]],
    [times, { keepFor: 0, endAfter: 5 }, [0, 5]],
    [{ keepUntil: "2026-01-02T02:00:00Z" }, {}, [undefined, undefined]],
  ]) {
    script({ info: [ok(info)] });
    await source.fork(1, options);
    const [{ keepForSeconds, endAfterSeconds }] = bodies("acquire");
    assert.deepEqual([keepForSeconds, endAfterSeconds], expected);
  }
});

test("a fork inherits failOnLoss, with which no snapshot is taken after a restart", async () => {
  const strict = await create({ failOnLoss: true });
  const [inherited] = await strict.fork();
  const [tolerant] = await strict.fork(1, { failOnLoss: false });
  script({ health: [(response) => response.writeHead(410).end()] });
  assert.equal((await tolerant.snapshot()).id, "snap-1");
  await assert.rejects(inherited.snapshot(), { name: "Lost" });
  assert.equal(sent("snapshot").length, 1);
});

test("a fork that fails or is cancelled leaves nothing", async () => {
  const abort = new AbortController();
  for (const [name, last] of [
    ["Limit", refusal(403, "MaxConcurrent")],
    ["AbortError", () => abort.abort()],
  ]) {
    script({ acquire: [confirmed, hang, last] });
    await assert.rejects(source.fork(3, { signal: abort.signal }), { name });
    assert.deepEqual(
      paths("end"),
      paths("acquire").flatMap((path) => [path, path]),
    );
    assert.deepEqual(bodies("delete-snapshot"), [{ snapshot: "snap-1" }]);
  }
});

test("a hundred forks cause no warning, and are returned even if the snapshot cannot be deleted", async (t) => {
  const warned = t.mock.method(process, "emitWarning");
  script({ "delete-snapshot": [refusal(403, "Forbidden")] });
  assert.equal((await source.fork(100)).length, 100);
  assert.deepEqual([paths("end"), warned.mock.callCount()], [[], 0]);
});

const running = ok({ version: "shop-2", phase: "Running", message: "running" });
const proposal = (version, state, fields) => {
  const status = { series: "shop-1", state, expiresAt: createdAt, ...fields };
  return ok({ version, phase: "Completed", changed: 2, proposal: status });
};

test("propose follows its version until that has ended", async () => {
  script({ propose: [refusal(503, "NotReady"), running], outcome: [running, proposal("shop-2", "Pending")] });
  const { id, name, state, changed } = await source.propose({ includeDeclined: true });
  assert.deepEqual([id, name, state, changed], ["shop-1", "shop-2", "Pending", 2]);
  assert.deepEqual(bodies("propose"), Array(2).fill({ includeDeclined: true }));
  assert.deepEqual(paths("outcome"), ["agent", "agent"]);

  script({ propose: [running], outcome: [ok({ phase: "Completed" })] });
  assert.equal(await source.propose(), undefined);
  script({ propose: [running], outcome: [ok({ phase: "Failed", reason: "VolumeFull", message: "no space" })] });
  await assert.rejects(source.propose(), { reason: "VolumeFull" });
});

test("the wait for a decision outlasts a successor and an outage", async () => {
  const decided = proposal("shop-2", "PartlyApproved", { decidedBy: "ann", reason: "no notes", leftOut: ["notes"] });
  script({ outcome: [proposal("shop-1", "Pending"), refusal(503, "NotReady"), running, decided] });
  const { state, decidedBy, reason, leftOut } = await Sandbox.waitForDecision("agent", "shop-1", { client });
  assert.deepEqual([state, decidedBy, reason, leftOut], ["PartlyApproved", "ann", "no notes", ["notes"]]);

  script({ outcome: Array(20).fill(proposal("shop-1", "Pending")) });
  await assert.rejects(Sandbox.waitForDecision("agent", "shop-1", { client, timeout: 0.3 }), { reason: "NotReady" });
  await assert.rejects(Sandbox.waitForDecision("agent", undefined, { client }), /proposal is undefined/);
});

test("a group that fails in a named session is ended, unless a member may have existed before", async () => {
  const absent = refusal(410, "SandboxEnded");
  for (const [info, ends] of [
    [[absent, absent], 4],
    [[absent, ok({})], 0],
    [[absent, refusal(403, "Forbidden")], 0],
  ]) {
    const abort = new AbortController();
    const options = { client, session: "named", signal: abort.signal };
    for (const [fail, name] of [
      [refusal(403, "Forbidden"), "Forbidden"],
      [() => abort.abort(), "AbortError"],
    ]) {
      script({ info: [...info], acquire: [hang, fail] });
      await assert.rejects(Sandbox.createGroup("agent", { app: {}, db: {} }, options), { name });
      assert.equal(sent("end").length, ends);
    }
  }
});
