"""The class has the optional writable volume cache, and allows one GPU."""

import unittest

from omnia_sandboxes import Forbidden, Sandbox, SandboxError


class Volumes(unittest.TestCase):
    def test_a_request_chooses_the_path_and_narrows_the_access(self):
        with Sandbox.create("my-agent", volumes=["cache"]) as sandbox:
            sandbox.files.write("/mnt/cache/file", "from Python")
        with Sandbox.create("my-agent", volumes={"cache": "/data:ro"}) as sandbox:
            self.assertEqual(sandbox.files.read("/data/file"), "from Python")
            self.assertIn("Read-only file system", sandbox.commands.run("rm /data/file").stderr)
            self.assertRaisesRegex(
                SandboxError, "settings.volumes", Sandbox.create, "my-agent", sandbox.session, volumes=["cache"]
            )
        with Sandbox.create("my-agent") as sandbox:
            self.assertFalse(sandbox.files.exists("/mnt/cache"))

    def test_refusals_name_the_option(self):
        for volumes in ("cache", ["cache:relative"], [None], {"cache": {"bind": "/data"}}, ["cache:/data:ro:rw"]):
            self.assertRaisesRegex(SandboxError, "^volumes is", Sandbox.create, "my-agent", volumes=volumes)
        for gpus in (-1, 0.5, True, "1", 2**40):
            self.assertRaisesRegex(SandboxError, "^gpus is", Sandbox.create, "my-agent", gpus=gpus)
        self.assertRaisesRegex(Forbidden, "no such volume", Sandbox.create, "my-agent", volumes=["other"])
        self.assertRaisesRegex(Forbidden, "at most 1", Sandbox.create, "my-agent", gpus=2)
