// allowOut and updateNetwork, against a class whose Connections allow these two hosts.
import assert from "node:assert/strict";
import { test } from "node:test";

import { ALL_TRAFFIC, Sandbox } from "e2b";

const [mirror, tracker] = ["packages.example.com", "tracker.example.com"];
const options = { timeoutMs: 600_000, requestTimeoutMs: 120_000 };
const only = (host) => ({ allowOut: [host], denyOut: [ALL_TRAFFIC] });

async function reached(sandbox) {
  const script = `for host in ${mirror} ${tracker}; do ! curl -so /dev/null https://$host || echo $host; done`;
  return (await sandbox.commands.run(script)).stdout.split("\n").filter(Boolean);
}

test("allowOut limits a sandbox, and updateNetwork replaces it", async (t) => {
  const create = () => Sandbox.create({ ...options, network: only(mirror), idempotencyKey: "once" });
  const sandbox = await create();
  t.after(() => sandbox.kill());
  assert.deepEqual(await reached(sandbox), [mirror]);
  await sandbox.updateNetwork(only(tracker));
  assert.equal((await create()).sandboxId, sandbox.sandboxId);
  assert.deepEqual(await reached(sandbox), [tracker]);
  await sandbox.updateNetwork({ allowInternetAccess: false });
  assert.deepEqual(await reached(sandbox), []);
  await sandbox.updateNetwork({});
  assert.deepEqual(await reached(sandbox), [mirror, tracker]);
});

test("a host that no Connection allows is named", async () => {
  await assert.rejects(Sandbox.create({ ...options, network: only("other.example.com") }), /allows other.example.com/);
});
