// The class has the optional writable volume cache.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Sandbox, Volume } from "e2b";

test("volumeMounts chooses among the volumes that Volume.list shows", async () => {
  assert.deepEqual(await Volume.list(), [{ volumeId: "cache", name: "cache" }]);
  const writer = await Sandbox.create({ volumeMounts: { "/mnt/my-data": "cache" } });
  await writer.files.write("/mnt/my-data/file", "shared");
  assert.deepEqual((await writer.getInfo()).volumeMounts, [{ name: "cache", path: "/mnt/my-data" }]);
  await writer.kill();

  const reader = await Sandbox.create({ volumeMounts: { "/data": "cache" } });
  assert.equal(await reader.files.read("/data/file"), "shared");
  await reader.kill();
});

test("the other calls name the remedy", async () => {
  await assert.rejects(Volume.connect("cache"), /init --volume/);
  await assert.rejects(Volume.destroy("cache"), /init --volume/);
});
