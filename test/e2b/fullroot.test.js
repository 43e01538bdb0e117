// Users, sudo and allowInternetAccess, against a class of `kubectl sandbox init --e2b --full-root` whose image has
// sudo. SDK=e2b-older selects version 2.45.0.
import assert from "node:assert/strict";
import { after, test } from "node:test";

const { Sandbox, CommandExitError } = await import(process.env.SDK ?? "e2b");

const options = { timeoutMs: 900_000, requestTimeoutMs: 120_000 };
const sandbox = await Sandbox.create(options);
const prints = async (command, more) => (await sandbox.commands.run(command, more)).stdout.trim();
after(() => sandbox.kill());

test("the default user has sudo", async () => {
  assert.equal(await prints("echo $(whoami) $HOME $PWD $(sudo whoami)"), "user /home/user /home/user root");
  await prints("sudo apt-get update && sudo apt-get install --yes tmux", { timeoutMs: 300_000 });
  assert.match(await prints("tmux -V"), /^tmux \d/);
});

test("commands and files take a user", async () => {
  assert.equal(await prints("whoami", { user: "root" }), "root");
  assert.equal(await prints("su agent -c whoami", { user: "root" }), "agent");
  await assert.rejects(prints("sudo -n true", { user: "agent" }), CommandExitError);

  await sandbox.files.write("/root/secret", "of root", { user: "root" });
  assert.equal(await sandbox.files.read("/root/secret", { user: "root" }), "of root");
  assert.equal(await sandbox.files.read("/root/secret"), "of root");
  await assert.rejects(sandbox.files.read("/root/secret", { user: "agent" }), /permission denied/i);
  await sandbox.files.write("/app/a.txt", "text");
  assert.equal(await prints("stat -c %U /app /app/a.txt"), "root\nuser");
});

test("allowInternetAccess: false closes the class's Connection", async (t) => {
  const fetchIndex = `curl -fsS --max-time 10 -o /dev/null ${process.env.TEST_MIRROR_URL}/Packages`;
  await prints(fetchIndex);
  const offline = await Sandbox.create({ ...options, allowInternetAccess: false });
  t.after(() => offline.kill());
  await assert.rejects(offline.commands.run(fetchIndex), CommandExitError);
});

test("the first call after a loss of files fails, whatever its kind", async () => {
  const calls = [(lost) => lost.files.exists("/tmp/before"), (lost) => lost.commands.run("true")];
  await Promise.all(
    calls.map(async (call) => {
      const lost = await Sandbox.create(options);
      await lost.commands.run("touch /tmp/before; sudo kill 1; sleep 60").catch(() => {});
      await assert.rejects(call(lost), /was restarted.*This call has not run/);
      assert.equal(await lost.files.exists("/tmp/before"), false);
      await lost.kill();
    }),
  );
});
