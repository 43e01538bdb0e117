// What the package needs where it is installed.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";

test("the published files load without tar", (t) => {
  const folder = fs.mkdtempSync(`${tmpdir()}/published-`);
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const { files, dependencies } = JSON.parse(fs.readFileSync("package.json"));
  const sources = fs.readdirSync(".").filter((name) => /(?<!\.test)\.[jt]s$/.test(name));
  assert.deepEqual(files, sources);
  assert.deepEqual(JSON.parse(fs.readFileSync("../../package.json")).dependencies, dependencies);
  for (const name of [...files, "package.json"]) fs.copyFileSync(name, `${folder}/${name}`);
  execFileSync(process.execPath, [`${folder}/index.js`]);
});

test("the published types need neither another package nor TypeScript 5.7", () => {
  for (const name of fs.readdirSync(".").filter((name) => name.endsWith(".d.ts"))) {
    const code = fs.readFileSync(name, "utf8").replace(/\/\*\*.*?\*\//gs, "");
    assert.doesNotMatch(code, /Uint8Array<|\bBuffer\b|\bNodeJS\b|reference types|(import\(|from )"[^.]/, name);
  }
});
