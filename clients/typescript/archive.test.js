// A folder from a hostile sandbox stays inside its target.
import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { Readable } from "node:stream";
import { test } from "node:test";

import { unpack } from "./archive.js";
import { Response } from "./front.js";

function entry(name, { type = "0", target = "", size = 0, mode = 0o644 } = {}) {
  const block = Buffer.alloc(512);
  for (const [offset, text] of [[0, name], [100, mode.toString(8)], [124, size.toString(8)], [148, " ".repeat(8)], [156, type], [157, target], [257, "ustar"]]) {
    block.write(text, offset);
  }
  block.write(block.reduce((sum, byte) => sum + byte).toString(8).padStart(6, "0") + "\0", 148);
  return block;
}
const link = (name, target) => entry(name, { type: "2", target });
const folder = (name) => entry(name, { type: "5" });

function place(t) {
  const root = fs.mkdtempSync(`${tmpdir()}/archive-`);
  t.after(() => fs.rmSync(root, { recursive: true }));
  return { root, extract: (...entries) => unpack(new Response(Readable.from([...entries, Buffer.alloc(1024)])), `${root}/target`, 1000, 5) };
}

for (const [name, [reason, ...entries]] of Object.entries({
  dots: ["UnsafeArchive", entry("../escaped")],
  "an absolute path": ["UnsafeArchive", entry("/escaped")],
  "a path through a link": ["UnsafeArchive", link("up", ".."), entry("up/escaped")],
  "a folder over a link": ["UnsafeArchive", link("here", "."), folder("here")],
  "a hard link": ["UnsafeArchive", entry("hard", { type: "1", target: "../secret" })],
  "a pipe": ["UnsafeArchive", entry("pipe", { type: "6" })],
  "too many bytes": ["TooLarge", entry("large", { size: 2 ** 32 })],
  "too many entries": ["TooLarge", ...[..."abcdef"].map((letter) => entry(letter))],
})) {
  test(`refuses ${name}`, async (t) => {
    const { root, extract } = place(t);
    await assert.rejects(extract(...entries), { reason });
    assert.deepEqual(fs.readdirSync(root), ["target"]);
  });
}

test("leaves out links that lead outside", async (t) => {
  const skipped = await place(t).extract(folder("a"), link("a/top", ".."), link("a/out", "../.."), link("chain", "a/top/.."), link("absolute", "/etc"));
  assert.deepEqual(skipped, ["a/out", "chain", "absolute"]);
});

test("replaces a link in the target, and drops setuid", async (t) => {
  const { root, extract } = place(t);
  fs.mkdirSync(`${root}/target`);
  fs.symlinkSync(`${root}/escaped`, `${root}/target/file`);
  await extract(entry("file", { mode: 0o4777 }));
  assert.deepEqual([fs.readdirSync(root), fs.lstatSync(`${root}/target/file`).mode], [["target"], 0o100755]);
});
