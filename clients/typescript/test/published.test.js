// What the package needs where it is installed.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";

const namesIn = (folder, ending) =>
  fs
    .readdirSync(folder)
    .filter((name) => name.endsWith(ending))
    .map((name) => `${folder}/${name}`);

test("the package for git URLs has the same files and dependencies", () => {
  const own = JSON.parse(fs.readFileSync("package.json"));
  const root = JSON.parse(fs.readFileSync("../../package.json"));
  assert.deepEqual(
    root.files.map((pattern) => pattern.replace("clients/typescript/", "")),
    ["package.json", ...own.files],
  );
  assert.deepEqual(root.dependencies, own.dependencies);
});

test("the published files load without tar", (t) => {
  const folder = fs.mkdtempSync(`${tmpdir()}/published-`);
  t.after(() => fs.rmSync(folder, { recursive: true }));
  for (const name of [...namesIn(".", ".js"), "package.json"]) fs.copyFileSync(name, `${folder}/${name}`);
  execFileSync(process.execPath, [`${folder}/index.js`]);
});

test("the published types need neither another package nor TypeScript 5.7", () => {
  for (const name of [...namesIn(".", ".d.ts"), ...namesIn("types", ".d.ts")]) {
    const code = fs.readFileSync(name, "utf8").replace(/\/\*\*.*?\*\//gs, "");
    assert.doesNotMatch(code, /Uint8Array<|\bBuffer\b|\bNodeJS\b|reference types|(import\(|from )"[^.]/, name);
  }
});
