// Bad input and races, in a runtime that may have one sandbox. STRANGERS_KEY is of another namespace, whose class reaches the internet.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { test } from "node:test";

import { AuthenticationError, NotFoundError, RateLimitError, Sandbox } from "e2b";

import { until } from "./support.js";

const kubectl = (command) => execSync(`kubectl ${command} -n $NS`, { encoding: "utf8", stdio: "pipe" });
const newKey = (flags) => kubectl(`sandbox key create ${flags}`).match(/e2b_\w+/)[0];
const statusWith = async (key) =>
  (await fetch(`${process.env.E2B_API_URL}/v2/sandboxes`, { headers: { "X-API-Key": key } })).status;
const noneIsLeft = () => until("no claim is left", () => kubectl("get sbclaim -o name") === "");
const ownKey = { headers: { "X-API-Key": process.env.E2B_API_KEY } };
const stranger = { apiKey: process.env.STRANGERS_KEY };
const patient = { requestTimeoutMs: 120_000 };

test("a wrong, expired or revoked key is 401", async () => {
  // A key begins with its secret, and ends with the name of its runtime.
  const changed = (digit) => process.env.E2B_API_KEY.replace(digit, (old) => (old === "0" ? "1" : "0"));
  for (const apiKey of [changed(/(?<=^e2b_)./), changed(/.$/), "e2b_00"])
    await assert.rejects(Sandbox.create({ apiKey }), AuthenticationError);

  const [expiring, revoked] = [newKey("--expires 2s"), newKey("--name revoked")];
  assert.equal(await statusWith(revoked), 200);
  assert.match(kubectl("sandbox key list"), /revoked +my-agent/);
  kubectl("sandbox key revoke revoked");
  for (const key of [expiring, revoked]) await until("the key is refused", async () => (await statusWith(key)) === 401);
});

test("a restriction is never ignored", async () => {
  const onlyOneRange = { allowOut: ["192.0.2.0/24"], denyOut: ["0.0.0.0/0"] };
  await assert.rejects(Sandbox.create({ ...stranger, network: onlyOneRange }), /192.0.2.0.24.*DNS name/);
  await assert.rejects(Sandbox.create({ ...stranger, network: { denyOut: ["192.0.2.0/24"] } }), /Connection/);
  await assert.rejects(
    Sandbox.create({ network: { maskRequestHost: "example.com" } }),
    /network.maskRequestHost is not supported/,
  );
});

test("a create that times out leaves no sandbox", async () => {
  const select = (nodes) => kubectl(`patch sbc my-agent-shell --type=merge -p '{"spec": {"nodeSelector": ${nodes}}}'`);
  select('{"no": "node"}');
  await assert.rejects(Sandbox.create({ requestTimeoutMs: 2000, timeoutMs: 3_600_000 }));
  await noneIsLeft();
  select("null");
});

test("one sandbox", async (t) => {
  const options = { ...patient, idempotencyKey: "once", allowInternetAccess: false, lifecycle: { onTimeout: "pause" } };
  const sandbox = await Sandbox.create(options);
  const { sandboxId } = sandbox;

  await t.test("a repeated create finds it", async () =>
    assert.equal((await Sandbox.create(options)).sandboxId, sandboxId),
  );

  await t.test("a full runtime is 429 with the limit", async () => {
    await assert.rejects(
      Sandbox.create({ retries: 0 }),
      (error) => error instanceof RateLimitError && /\b1\b/.test(error.message),
    );
  });

  await t.test("for another tenant it is 404", async () => {
    await assert.rejects(Sandbox.getInfo(sandboxId, stranger), NotFoundError);
    await assert.rejects(Sandbox.connect(sandboxId, stranger), NotFoundError);
    await assert.rejects(Sandbox.getMetrics(sandboxId, stranger), NotFoundError);
    assert.equal(await Sandbox.kill(sandboxId, stranger), false);
  });

  await t.test("a pause that races a connect loses no file", async () => {
    for (const round of ["1", "2"]) {
      await sandbox.files.write("round", round);
      await Promise.allSettled([sandbox.pause(), sandbox.connect(patient)]);
      assert.match((await sandbox.getInfo()).state, /^(running|paused)$/);
      await sandbox.connect(patient);
      assert.equal(await sandbox.files.read("round"), round);
    }
  });

  await t.test("it is paused at its timeout, although it is in use", async () => {
    const busy = await sandbox.commands.run("sleep 600", { background: true, timeoutMs: 0 });
    await sandbox.setTimeout(1000);
    await assert.rejects(busy.wait());
    assert.equal((await sandbox.getInfo()).state, "paused");
  });

  await sandbox.kill();
  await noneIsLeft();
});

test("a connect that is refused leaves the sandbox paused", async () => {
  const paused = await Sandbox.create(patient);
  await paused.files.write("kept", "work");
  await paused.pause();
  let other;
  await until(
    "its slot is free",
    async () => (other = await Sandbox.create({ ...patient, retries: 0 }).catch(() => {})),
  );

  await assert.rejects(paused.connect({ timeoutMs: 60_000, retries: 0 }), RateLimitError);
  await other.kill();

  assert.equal((await paused.getInfo()).state, "paused");
  const listed = await (await fetch(`${process.env.E2B_API_URL}/v2/sandboxes?template=base`, ownKey)).json();
  assert.deepEqual(
    listed.map(({ sandboxID }) => sandboxID),
    [paused.sandboxId],
  );
  await until("it resumes", () => paused.connect({ ...patient, retries: 0 }).catch(() => {}));
  assert.equal(await paused.files.read("kept"), "work");
  await paused.setTimeout(1000); // now that a caller has it, it ends like any other
  await noneIsLeft();
});

test("a create waits for the slot of a killed sandbox, whose commands say that it has ended", async () => {
  for (let round = 0; round < 3; round++) {
    const sandbox = await Sandbox.create({ ...patient, retries: 0 });
    const sleeping = await sandbox.commands.run("sleep 600", { background: true, timeoutMs: 0 });
    await sandbox.kill();
    await assert.rejects(sleeping.wait(), /sandbox was killed.* while the request was in/);
  }
  await noneIsLeft();
});

test("a key ends with its runtime", async () => {
  kubectl("delete agentruntime my-agent --cascade=orphan");
  await until("the key is refused", async () => (await statusWith(process.env.E2B_API_KEY)) === 401);
});
