"""Three runtimes have the data set at /mnt/data and /mnt/files, and the optional volume cache."""

import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from omnia_sandboxes import Client, Sandbox
from support import NAMESPACE, kubectl, output_of, pod_of

CHANGES = ("echo x >>set/train.csv", "rm set/train.csv", "touch new", "chmod 777 set", "mount -o remount,rw .")


class SharingTest(unittest.TestCase):
    def create(self, runtime, **options):
        token = kubectl("create", "token", f"{runtime}-facade", "--audience=sandbox-gateway")
        client = Client(os.environ["OMNIA_SANDBOX_GATEWAY"], token=token, namespace=NAMESPACE)
        sandbox = Sandbox.create(runtime, client=client, timeout=600, **options)
        self.addCleanup(sandbox.kill, now=True)
        return sandbox

    def test_twenty_read_one_data_set_and_none_can_change_it(self):
        free = set(kubectl("get", "pods", "-o", "jsonpath={..metadata.name}").split())
        first = self.create("reused")
        used = pod_of(first)
        first.kill(now=True)
        with ThreadPoolExecutor(4) as threads:
            sandboxes = list(threads.map(self.create, ["reused"] * 6 + ["my-agent"] * 7 + ["machines"] * 7))
        pods = set(map(pod_of, sandboxes))
        self.assertEqual(len(pods), 20)
        self.assertIn(used, pods)
        self.assertEqual(len(free & pods), 3, "the pool has served")
        for sandbox in sandboxes:
            for folder in ("/mnt/data", "/mnt/files"):
                self.assertEqual(output_of(sandbox, "cat set/train.csv", cwd=folder), "1,2,3")
                self.assertRegex(output_of(sandbox, f"findmnt -no OPTIONS {folder}"), "^ro,")
                for change in CHANGES:
                    result = sandbox.commands.run(change, cwd=folder)
                    self.assertRegex(result.stderr, "Read-only file system|Permission denied|mount: ", change)
                    self.assertNotEqual(result.exit_code, 0, change)
            output_of(sandbox, "test ! -e /mnt/cache")

    def test_two_share_a_writable_cache(self):
        one = self.create("my-agent", volumes=["cache"])
        other = self.create("machines", volumes={"cache": "/var/cache/app"})
        one.files.write("/mnt/cache/a", "from one")
        output_of(other, "echo from the other >/var/cache/app/b")
        self.assertEqual(other.files.read("/var/cache/app/a"), "from one")
        self.assertEqual(
            output_of(one, "cat /mnt/cache/b; stat -c %u /mnt/cache/a /mnt/cache/b"), "from the other\n65532\n0"
        )
