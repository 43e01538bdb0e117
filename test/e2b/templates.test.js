// Templates, against a class of `kubectl sandbox init --e2b --snapshots --full-root` that permits 2 CPUs and 2Gi.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { BuildError, Sandbox, Template, waitForFile } from "e2b";
import { Template as OlderTemplate } from "e2b-older";

const fileContextPath = mkdtempSync(join(tmpdir(), "context-"));
mkdirSync(join(fileContextPath, "src/deep"), { recursive: true });
for (const name of ["src/a.txt", "src/b.md", "src/deep/c.txt"]) writeFileSync(join(fileContextPath, name), name);

async function printedIn(template, command) {
  const sandbox = await Sandbox.create(template, { requestTimeoutMs: 120_000 });
  try {
    return (await sandbox.commands.run(command)).stdout.trim();
  } finally {
    await sandbox.kill();
  }
}

test("a template has its files, and its start command is ready at each create", async () => {
  const template = Template({ fileContextPath })
    .fromBaseImage()
    .makeDir("/opt/app", { user: "root", mode: 0o777 })
    .setWorkdir("/opt/app")
    .setEnvs({ WORD: 'say "hi"' })
    .copy("src/**/*.txt", "texts")
    .copy("src/b.md", "/opt/app/", { user: "root", mode: 0o604 })
    .runCmd('echo "$WORD" | tee built')
    .setStartCmd('sleep 0.5; echo "$WORD" >started; exec sleep 600', waitForFile("/opt/app/started"));
  const log = [];

  const info = await Template.build(template, "app", { onBuildLogs: (entry) => log.push(entry.message) });

  assert.ok(log.includes('say "hi"'), log.join("\n"));
  const files = "find texts -type f | sort; stat -c '%U %a' b.md; stat -c %U texts/a.txt";
  assert.deepEqual((await printedIn(info.templateId, `cat built started; echo "[$WORD]"; ${files}`)).split("\n"), [
    'say "hi"',
    'say "hi"',
    "[]",
    "texts/a.txt",
    "texts/deep/c.txt",
    "root 604",
    "user",
  ]);

  await Template.build(Template().fromTemplate("app").runCmd("test ! -e started && echo more >more"), "derived");
  assert.equal(await printedIn("derived", "cat more started"), 'more\nsay "hi"');
});

test("tags are built, assigned, listed and removed", async () => {
  const template = Template().fromBaseImage().runCmd("cat /proc/sys/kernel/random/uuid >unique");
  const tagsOf = async (name) => (await Template.getTags(name)).map(({ tag }) => tag).sort();
  assert.equal(await Template.exists("tagged"), false);

  const first = await Template.build(template, "tagged:v1", { tags: ["stable"] });
  const again = await Template.build(template, "tagged:v1");
  await Template.assignTags("tagged:v1", "production");

  assert.deepEqual(await tagsOf("tagged"), ["production", "stable", "v1"]);
  const unique = await printedIn("tagged:v1", "cat unique");
  for (const tag of ["stable", "production", first.buildId, again.buildId]) {
    assert.equal(await printedIn(`tagged:${tag}`, "cat unique"), unique);
  }
  await Template.build(template, "tagged:v1", { skipCache: true });
  assert.notEqual(await printedIn("tagged:v1", "cat unique"), unique);
  await Template.removeTags("tagged", "stable");
  assert.deepEqual(await tagsOf("tagged"), ["production", "v1"]);
  assert.equal(await Sandbox.deleteSnapshot("tagged"), true);
  assert.equal(await Template.exists("tagged"), false);
});

test("a failure names its step", async () => {
  const log = [];
  const failing = Template().fromBaseImage().runCmd("seq 50000").runCmd("echo why; exit 3");
  const building = Template.build(failing, "failing", { onBuildLogs: (entry) => log.push(entry.message) });
  await assert.rejects(
    building,
    (error) => error instanceof BuildError && /step 2 .* exited with 3/.test(error.message),
  );
  assert.equal(log.filter((line) => line === "why").length, 1);

  await Template.build(Template().fromBaseImage().setStartCmd("echo broken; exit 4", "false"), "broken");
  await assert.rejects(Sandbox.create("broken"), /start command .* exited with 4: broken/);
  const secret = Template().fromImage("example.com/image", { username: "a", password: "b" });
  await assert.rejects(Template.build(secret, "secret"), /imagePullSecrets/);
});

test("an older SDK uploads and builds", async () => {
  await OlderTemplate.build(OlderTemplate({ fileContextPath }).fromBaseImage().copy("src", "older"), "older");
  assert.equal(await printedIn("older", "cat older/deep/c.txt"), "src/deep/c.txt");
});
