"""Without any option, a call that assumes lost files raises Lost, once for each Sandbox object."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from losses import delete_pod, expect_loss, restart_container, when_reachable
from omnia_sandboxes import Lost, Sandbox
from support import RUNTIME, await_suspension, output_of

IN_TYPESCRIPT = """
const { Sandbox } = await import(process.argv[1]);
const assert = await import("node:assert/strict");
const create = () => Sandbox.create(process.argv[2], { session: "typescript" });
const [first, second] = [await create(), await Sandbox.connect(process.argv[2], "typescript")];
await first.files.write("/before", "");
await first.commands.run("kill 1; sleep 60").catch(() => {});
for (const sandbox of [first, second]) {
  await assert.rejects(sandbox.files.exists("/before"), { name: "Lost", message: /restarted.*has not run/ });
  assert.equal(await sandbox.files.exists("/before"), false);
}
assert.equal(await (await create()).files.exists("/before"), false);
await first.kill({ now: true });
"""


class LostFilesTest(unittest.TestCase):
    def setUp(self):
        self.sandbox = Sandbox.create(RUNTIME)
        self.addCleanup(self.sandbox.kill, now=True)
        self.sandbox.files.write("/data/before", "")

    def connect(self):
        return Sandbox.connect(RUNTIME, self.sandbox.session)

    def test_each_object_is_told_once_by_a_call_of_any_kind(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        calls = {
            "list": lambda sandbox: sandbox.files.list("/"),
            "exists": lambda sandbox: sandbox.files.exists("/data/before"),
            "download": lambda sandbox: sandbox.files.download("/root", folder),
            "write": lambda sandbox: sandbox.files.write("/ran", b"x" * (1 << 20)),
            "run": lambda sandbox: sandbox.commands.run("touch /ran"),
            "background": lambda sandbox: sandbox.commands.run("touch /ran", background=True, user="root"),
            "tool": lambda sandbox: sandbox.call("run_command", {"command": "touch /ran"}),
            "snapshot": lambda sandbox: sandbox.snapshot(),
        }
        objects = {name: self.connect() for name in calls}
        delete_pod(self.sandbox)

        for name, call in calls.items():
            with self.subTest(name), self.assertRaisesRegex(Lost, "pod was deleted.*has not run"):
                when_reachable(call, objects[name])
        later = self.connect()
        self.assertFalse(later.files.exists("/ran"))
        self.assertIn("pod was deleted", later.call("run_command", {"command": "true"})["content"][-1]["text"])
        for name, call in calls.items():
            with self.subTest(name):
                call(objects[name])

    def test_a_new_object_is_told_of_a_loss_that_nobody_knows(self):
        restart_container(self.sandbox)
        expect_loss(self.connect())
        self.assertFalse(self.connect().files.exists("/data"))

    def test_a_suspension_is_no_loss_and_hides_none(self):
        def suspend(sandbox):
            sandbox.suspend()
            await_suspension(sandbox)

        suspend(self.sandbox)
        self.assertEqual(output_of(self.sandbox, "touch /data/later; ls /data"), "before\nlater")
        other = self.connect()
        restart_container(self.sandbox)
        expect_loss(other)
        self.assertEqual(output_of(other, "ls /data"), "before")
        suspend(other)
        self.assertRaisesRegex(Lost, "as they were in the snapshot", self.sandbox.files.list, "/")

    def test_another_sandbox_of_the_same_session_is_a_loss(self):
        self.connect().kill(now=True)
        self.assertFalse(Sandbox.create(RUNTIME, self.sandbox.session).files.exists("/data"))
        self.assertRaisesRegex(Lost, "has got another", self.sandbox.files.list, "/")
        self.assertFalse(self.sandbox.files.exists("/data"))

    def test_typescript(self):
        package = Path(__file__).parents[4] / "clients/typescript/index.js"
        subprocess.run(["node", "--input-type=module", "-e", IN_TYPESCRIPT, package, RUNTIME], check=True)
