// A folder from a hostile sandbox stays inside its target.
import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import { pack, unpack } from "../archive.js";
import { Response } from "../response.js";

function entry(name, { type = "0", target = "", size = 0, mode = 0o644 } = {}) {
  const block = Buffer.alloc(512);
  for (const [offset, text] of [
    [0, name],
    [100, mode.toString(8)],
    [124, size.toString(8)],
    [148, " ".repeat(8)],
    [156, type],
    [157, target],
    [257, "ustar"],
  ]) {
    block.write(text, offset);
  }
  block.write(
    block
      .reduce((sum, byte) => sum + byte)
      .toString(8)
      .padStart(6, "0") + "\0",
    148,
  );
  return block;
}
const link = (name, target) => entry(name, { type: "2", target });
const folder = (name) => entry(name, { type: "5" });
const padded = (text) => Buffer.from(text.padEnd(Math.ceil(text.length / 512) * 512, "\0"));
const file = (name, text, type = "0") => Buffer.concat([entry(name, { type, size: text.length }), padded(text)]);

function extended(key, value, type = "x") {
  const record = ` ${key}=${value}\n`;
  return file("extended", `${record.length + String(record.length).length}${record}`, type);
}

function place(t) {
  const root = fs.mkdtempSync(`${tmpdir()}/archive-`);
  t.after(() => fs.rmSync(root, { recursive: true }));
  const target = `${root}/target`;
  const receive = (pieces, limit = Infinity) => unpack(new Response(Readable.from(pieces)), target, limit, limit);
  const extract = (...entries) => {
    return unpack(new Response(Readable.from([...entries, Buffer.alloc(1024)])), target, 1000, 5);
  };
  return { root, target, receive, extract };
}

for (const [name, [reason, ...entries]] of Object.entries({
  dots: ["UnsafeArchive", entry("../escaped")],
  "an absolute path": ["UnsafeArchive", entry("/escaped")],
  "a path through a link": ["UnsafeArchive", link("up", ".."), entry("up/escaped")],
  "a folder over a link": ["UnsafeArchive", link("here", "."), folder("here")],
  "a hard link": ["UnsafeArchive", entry("hard", { type: "1", target: "../secret" })],
  "a pipe": ["UnsafeArchive", entry("pipe", { type: "6" })],
  "a wrong checksum": ["UnsafeArchive", entry("name").fill("x", 0, 1)],
  "a huge extended header": ["UnsafeArchive", entry("extended", { type: "x", size: 1 << 20 })],
  "endless extended headers": ["UnsafeArchive", extended("path", "a"), extended("path", "b")],
  "a NUL in a name": ["UnsafeArchive", extended("path", "a\0b"), entry("a")],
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
  const skipped = await place(t).extract(
    folder("a"),
    link("a/top", ".."),
    link("a/out", "../.."),
    link("chain", "a/top/.."),
    link("absolute", "/etc"),
  );
  assert.deepEqual(skipped, ["a/out", "chain", "absolute"]);
});

test("replaces a link in the target, and drops setuid", async (t) => {
  const { root, extract } = place(t);
  fs.mkdirSync(`${root}/target`);
  fs.symlinkSync(`${root}/escaped`, `${root}/target/file`);
  await extract(entry("file", { mode: 0o4777 }));
  assert.deepEqual([fs.readdirSync(root), fs.lstatSync(`${root}/target/file`).mode], [["target"], 0o100755]);
});

const end = Buffer.alloc(1024);
const failWith = (code) => () => {
  throw Object.assign(new Error(code), { code });
};

test("a folder keeps unusual names and its times, however the archive is cut into pieces", async (t) => {
  const { root, target, receive } = place(t);
  const deep = `${"d".repeat(90)}/${"e".repeat(60)}`;
  const files = ["é".repeat(100), "line\nbreak é", "n".repeat(101), `${deep}/file`, `${deep}/${"é".repeat(99)}`];
  const names = [...files, deep, path.dirname(deep)];
  const timeOf = (name) => new Date(name === files[0] ? -5000 : 1_600_000_000_000 + 1000 * names.indexOf(name));
  fs.mkdirSync(`${root}/source/${deep}`, { recursive: true });
  for (const name of files) fs.writeFileSync(`${root}/source/${name}`, name);
  fs.symlinkSync(files[0], `${root}/source/link`);
  for (const name of names) fs.utimesSync(`${root}/source/${name}`, new Date(), timeOf(name));

  const archive = await buffer(pack(`${root}/source`));
  assert.deepEqual(await receive([...archive].map((byte) => Buffer.of(byte))), []);

  assert.deepEqual(
    files.map((name) => fs.readFileSync(`${target}/${name}`, "utf8")),
    files,
  );
  assert.deepEqual(
    names.map((name) => fs.statSync(`${target}/${name}`).mtime),
    names.map(timeOf),
  );
  assert.equal(fs.readlinkSync(`${target}/link`), files[0]);
});

test("an archive that breaks off is an error, and leaves the old file", async (t) => {
  const { target, receive } = place(t);
  await receive([file("a", "old"), end]);
  const archive = Buffer.concat([folder("b"), file("a", "new")]);
  for (const size of [0, 100, 512, 1025]) {
    await assert.rejects(receive([archive.subarray(0, size)].filter((piece) => piece.length)), { name: "Interrupted" });
  }
  assert.deepEqual([fs.readdirSync(target), fs.readFileSync(`${target}/a`, "utf8")], [["a", "b"], "old"]);
});

test("the sandbox's error in the archive is thrown", async (t) => {
  const message = "open a\nb: permission denied";
  await assert.rejects(place(t).receive([extended("SANDBOX.error", message, "g")]), { name: "ToolError", message });
});

test("skipped names count against the limit of memory", async (t) => {
  function* endless() {
    for (;;) yield Buffer.concat([extended("path", "n".repeat(60_000)), entry("long")]);
  }
  await assert.rejects(place(t).receive(endless()), /more than 32 MiB of paths/);
});

test("skips a name that is too long, with all below it", async (t) => {
  const { target, receive } = place(t);
  const [long, deep] = ["f".repeat(300), "d".repeat(300)];
  const skipped = await receive([
    extended("path", long),
    file("long", "content"),
    extended("path", deep),
    folder("deep"),
    extended("path", `${deep}/below`),
    file("below", "content"),
    file("next", "kept"),
    end,
  ]);
  assert.deepEqual(skipped, [long, deep, `${deep}/below`]);
  assert.deepEqual([fs.readdirSync(target), fs.readFileSync(`${target}/next`, "utf8")], [["next"], "kept"]);
});

test("skips the names that Windows forbids, and only there", async (t) => {
  const names = ["12:00.log", "..\\up", "what?", "tab\t", "dot.", "space ", "NUL", "con.txt", "COM1"];
  const allowed = ["console", "é.txt", "😀"];
  const archive = [...[...names, ...allowed].map((name) => file(name, "x")), link("drive", "C:"), end];
  assert.deepEqual(await place(t).receive(archive), []);

  const { target, receive } = place(t);
  const { platform } = process;
  Object.defineProperty(process, "platform", { value: "win32" });
  const skipped = await receive(archive).finally(() => Object.defineProperty(process, "platform", { value: platform }));
  assert.deepEqual([skipped, fs.readdirSync(target)], [[...names, "drive"], allowed]);
});

test("skips a link that needs a privilege, and keeps what has its name", async (t) => {
  const { target, receive } = place(t);
  await receive([file("a", "old"), end]);
  t.mock.method(fs, "symlinkSync", failWith("EPERM"));
  assert.deepEqual(await receive([link("a", "b"), end]), ["a"]);
  assert.equal(fs.readFileSync(`${target}/a`, "utf8"), "old");
});

test("skips a name that the file system takes for one of this download, but replaces an older file", async (t) => {
  const { target, receive } = place(t);
  const fold = (arg) => (String(arg).startsWith(target) ? target + arg.slice(target.length).toLowerCase() : arg);
  for (const method of ["lstatSync", "lutimesSync", "mkdirSync", "openSync", "renameSync", "symlinkSync"]) {
    const original = fs[method];
    t.mock.method(fs, method, (...args) => original(...args.map(fold)));
  }
  await receive([file("readme", "older"), end]);
  const skipped = await receive([
    file("README", "first"),
    file("readme", "second"),
    link("ReadMe", "other"),
    folder("Src"),
    file("Src/a", "first"),
    folder("src"),
    file("src/a", "second"),
    link("Here", "."),
    folder("here"),
    file("here/readme", "second"),
    end,
  ]);
  assert.deepEqual(skipped, ["readme", "ReadMe", "src", "src/a", "here", "here/readme"]);
  assert.deepEqual(
    ["readme", "src/a"].map((name) => fs.readFileSync(`${target}/${name}`, "utf8")),
    ["first", "first"],
  );
});

test("a name that only the rename refuses is skipped, and leaves nothing behind", async (t) => {
  const { target, receive } = place(t);
  t.mock.method(fs, "renameSync", failWith("EINVAL"));
  assert.deepEqual([await receive([file("a", "x"), link("b", "a"), end]), fs.readdirSync(target)], [["a", "b"], []]);
});

for (const [method, code] of [
  ["writeFileSync", "ENOSPC"],
  ["openSync", "EACCES"],
  ["openSync", "EPERM"],
]) {
  test(`${code} is an error`, async (t) => {
    const { receive } = place(t);
    t.mock.method(fs, method, failWith(code));
    await assert.rejects(receive([file("a", "x"), end]), { code });
  });
}

/** Begins an archive of five large files, which pauses within the first. */
async function beginArchive(root) {
  const content = "x".repeat(1 << 20);
  const source = `${root}/source`;
  fs.mkdirSync(source);
  for (const name of "abcde") fs.writeFileSync(`${source}/${name}`, content);
  const rest = pack(source);
  const { value: start } = await rest.next();
  return { source, content, start, rest, first: start.toString("latin1", 0, 1) };
}

test("the other files arrive while some vanish or change", async (t) => {
  const { root, target, receive } = place(t);
  const { source, content, start, rest, first } = await beginArchive(root);
  const [removed, shrunk, grown, retyped] = [..."abcde"].filter((name) => name !== first);
  fs.appendFileSync(`${source}/${first}`, "more");
  fs.rmSync(`${source}/${removed}`);
  fs.writeFileSync(`${source}/${shrunk}`, "short");
  fs.appendFileSync(`${source}/${grown}`, "more");
  fs.rmSync(`${source}/${retyped}`);
  fs.mkdirSync(`${source}/${retyped}`);
  await receive([start, await buffer(rest)]);
  const sizes = [first, shrunk, grown].map((name) => fs.statSync(`${target}/${name}`).size);
  assert.deepEqual(sizes, [content.length, 5, content.length + 4]);
  assert.deepEqual([fs.existsSync(`${target}/${removed}`), fs.readdirSync(`${target}/${retyped}`)], [false, []]);
});

test("a large file that shrinks is an error on both sides", async (t) => {
  const { root, target, receive } = place(t);
  const { source, start, rest, first } = await beginArchive(root);
  fs.truncateSync(`${source}/${first}`);
  await assert.rejects(buffer(rest), /became shorter/);
  await assert.rejects(receive([start]), { reason: "Interrupted", message: /within ".", .* become shorter/ });
  assert.deepEqual(fs.readdirSync(target), []);
});
