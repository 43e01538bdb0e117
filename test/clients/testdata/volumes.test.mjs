// It follows volumes.py, and leaves its sandbox running.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Forbidden, Sandbox } from "../../../clients/typescript/index.js";

test("a sandbox has the volume and the GPUs that it names", async () => {
  const sandbox = await Sandbox.create("my-agent", { volumes: ["cache:/data:ro"], gpus: 1 });
  assert.equal(await sandbox.files.read("/data/file"), "from Python");
  assert.match((await sandbox.commands.run("rm /data/file")).stderr, /Read-only file system/);
});

test("refusals name the option", async () => {
  await assert.rejects(Sandbox.create("my-agent", { volumes: "cache" }), /volumes is/);
  await assert.rejects(Sandbox.create("my-agent", { volumes: ["cache:relative"] }), /volumes is/);
  await assert.rejects(Sandbox.create("my-agent", { gpus: 0.5 }), /gpus is/);
  await assert.rejects(Sandbox.create("my-agent", { gpus: 2 }), Forbidden);
});
