// Packs the fixture that the Go and Python clients pack too.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { list } from "tar";
import { pack } from "../build-context.js";

const fixture = (name) => fs.readFileSync(`../test/build-context/${name}`, "utf8");

async function packed(t, { script = "", sources = ["app"], signal }) {
  const work = fs.mkdtempSync(`${tmpdir()}/context-`);
  t.after(() => fs.rmSync(work, { recursive: true }));
  const folder = fs.mkdtempSync(`${work}/tree-`);
  execSync(fixture("tree.sh") + script, { cwd: folder });
  const archive = await fs.promises.open(`${work}/archive`, "w");
  t.after(() => archive.close());
  const hash = await pack({ folder, dockerfile: `${folder}/Dockerfile`, sources }, archive, signal);
  const paths = [];
  await list({ file: `${work}/archive`, onReadEntry: (entry) => paths.push(entry.path) });
  return { paths: paths.join(" "), hash };
}

for (const { name, paths, hash, ...given } of JSON.parse(fixture("cases.json"))) {
  test(`all clients pack alike: ${name}`, async (t) => {
    assert.deepEqual(await packed(t, given), { paths, hash });
  });
}

test("a name or a target that is not UTF-8 is refused, unless it is ignored", async (t) => {
  for (const script of ["touch app/x$(printf '\\377')", "ln -s $(printf '\\377') app/x"]) {
    await assert.rejects(packed(t, { script }), /not UTF-8/);
    const ignoring = `${script}; printf 'app/*\\n!app/file' >.dockerignore`;
    assert.equal((await packed(t, { script: ignoring })).paths, "app app/file");
  }
});

test("an invalid ignore file is an error", async (t) => {
  await assert.rejects(packed(t, { script: "echo '[z-a]' >.dockerignore" }), { reason: "BadRequest" });
});

test("an abort stops the packing", async (t) => {
  const abort = new AbortController();
  const packing = packed(t, { script: "truncate -s 100G app/file", signal: abort.signal });
  abort.abort();
  await assert.rejects(packing, { name: "AbortError" });
});
