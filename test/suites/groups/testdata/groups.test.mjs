import assert from "node:assert/strict";
import { test } from "node:test";
import { Forbidden, Lost, Sandbox } from "../../../../clients/typescript/index.js";

const runtime = process.env.OMNIA_SANDBOX_RUNTIME;

test("members reach each other, and the loss of one fails a command in another", { timeout: 300_000 }, async () => {
  const members = { app: { envs: { URL: "http://store:8000" } }, db: { networks: { default: ["store"] } } };
  const { app, db } = await Sandbox.createGroup(runtime, members, { failOnLoss: true });
  await db.commands.run("python3 -m http.server", { background: true });
  const script = "until curl -s $URL >&2; do sleep 0.1; done; echo up; while curl -s $URL >&2; do :; done";
  const onStdout = () => db.commands.run("kill 1").catch(() => {});
  await assert.rejects(app.commands.run(script, { onStdout }), { name: "Lost", message: /member db/ });
  await assert.rejects(app.files.read("/etc/hosts"), Lost);
  await app.kill({ now: true });
  assert.deepEqual(await Sandbox.list(runtime), []);
});

test("a group that fails leaves nothing", async () => {
  await assert.rejects(Sandbox.createGroup(runtime, { app: {}, db: { cpu: 99 } }), Forbidden);
  assert.deepEqual(await Sandbox.list(runtime), []);
  await assert.rejects(Sandbox.createGroup(runtime, { app: { networks: "front" } }), /networks is 'front'/);
  await assert.rejects(Sandbox.createGroup(runtime, { app: { imgae: "a" } }), /"imgae" is not known/);
  await assert.rejects(Sandbox.createGroup(runtime, ["app"]), /members is/);
});
