// Links, metadata and watchers through the unmodified SDK, against a class of `kubectl sandbox init --e2b`.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Sandbox } from "e2b";

import { until } from "./support.js";

const sandbox = await Sandbox.create({ timeoutMs: 900_000, requestTimeoutMs: 120_000 });
const { commands, files } = sandbox;
after(() => sandbox.kill());

test("a link has the resolved path and the mode of its target", async () => {
  await commands.run(
    "mkdir links; cd links; touch file; chmod 640 file; ln -s file near; ln -s near far; ln -s none dangling",
  );
  const described = (await files.list("links")).map(({ name, type, mode, symlinkTarget }) => [
    name,
    type,
    mode,
    symlinkTarget,
  ]);
  assert.deepEqual(described, [
    ["dangling", "symlink", 0, "/home/user/links/dangling"],
    ["far", "symlink", 0o640, "/home/user/links/file"],
    ["file", "file", 0o640, undefined],
    ["near", "symlink", 0o640, "/home/user/links/file"],
  ]);
  assert.equal((await files.getInfo("links/far")).symlinkTarget, "/home/user/links/file");
});

test("a write outside the writable folders names them", async () => {
  await files.write("mine", "");
  for (const action of [
    () => files.write("/usr/new", "a"),
    () => files.write("/usr/new", "a".repeat(3 << 20)),
    () => files.write("/etc/new/below", "a", { useOctetStream: true }),
    () => files.makeDir("/opt/new"),
    () => files.rename("mine", "/etc/mine"),
    () => files.remove("/etc/hosts"),
  ]) {
    await assert.rejects(action(), /use a path below \/home\/user or \/tmp/);
  }
  await assert.rejects(files.write("/usr/new", "a"), /\/usr\/new: read-only file system/);
});

test("metadata is written, listed, moved and replaced", async () => {
  const metadata = { author: "a b", "x_y.z": "1", empty: "" };
  assert.deepEqual((await files.write("meta/a", "a", { metadata: { ...metadata, UPPER: "V" } })).metadata, {
    ...metadata,
    upper: "V",
  });
  await files.writeFiles(
    [
      { path: "meta/a", data: "a" },
      { path: "meta/b", data: "b" },
    ],
    { metadata },
  );
  await files.write("meta/c", "c", { metadata, gzip: true });
  assert.deepEqual(
    (await files.list("meta")).map((entry) => entry.metadata),
    [metadata, metadata, metadata],
  );
  assert.deepEqual((await files.rename("meta/b", "/tmp/b")).metadata, metadata);

  await assert.rejects(files.write("meta/a", "lost", { metadata: { large: "x".repeat(5000) } }), /the limit is 4096/);
  assert.deepEqual([await files.read("meta/a"), (await files.getInfo("meta/a")).metadata], ["a", metadata]);
  await files.write("meta/a", "again");
  assert.equal((await files.getInfo("meta/a")).metadata, undefined);
});

test("a watcher follows a renamed folder, and describes entries", async () => {
  await files.write("watched/old/deep/b", "b");
  await commands.run("ln -s old/deep/b watched/gone");
  const events = [];
  const options = { recursive: true, includeEntry: true, allowNetworkMounts: true, timeoutMs: 0 };
  const watch = await files.watchDir("watched", (event) => events.push(event), options);
  await commands.run("cd watched; mv old new; : > new/a; rm gone");
  await files.write("watched/new/deep/b", "again", { metadata: { key: "value" } });
  await until("the write is reported", () => events.some(({ type }) => type === "write"));
  await watch.stop();
  assert.deepEqual(
    events.map(({ type, name, entry }) => [type, name, entry?.type]),
    [
      ["rename", "old", undefined],
      ["create", "new", "dir"],
      ["create", "new/a", "file"],
      ["remove", "gone", undefined],
      ["write", "new/deep/b", "file"],
    ],
  );
  const { path, size, metadata } = events.at(-1).entry;
  assert.deepEqual([path, size, metadata], ["/home/user/watched/new/deep/b", 5, { key: "value" }]);
});
