"""Uses every feature that restores or removes files. The caller compares the volume before and after."""

import tempfile
import unittest
from pathlib import Path

from omnia_sandboxes import Sandbox
from support import DEBIAN, RUNTIME, await_suspension, kubectl, output_of, pod_of

PATH = "/var/tmp/data"
LISTING = "./private ./set/train.csv"


class UntouchedTest(unittest.TestCase):
    def create(self, **options):
        sandbox = Sandbox.create(RUNTIME, **options)
        self.addCleanup(sandbox.kill, now=True)
        return sandbox

    def has_the_volume(self, sandbox):
        self.assertEqual(output_of(sandbox, "test -w . && echo $(find . -type f | sort)", cwd=PATH), LISTING)
        self.assertEqual(output_of(sandbox, "cat set/train.csv", cwd=PATH), "1,2,3")

    def test_ten_handovers(self):
        kubectl("delete", "sbx", "--all")  # Other free pods would take turns.
        pods = set()
        for _ in range(11):
            sandbox = self.create(volumes=["data"])
            self.has_the_volume(sandbox)
            output_of(sandbox, "test ! -e /tmp/mark && touch /tmp/mark")
            pods.add(pod_of(sandbox))
            sandbox.kill(now=True)
        self.assertEqual(len(pods), 1, pods)

    def test_a_snapshot_leaves_it_out_and_a_fork_and_a_resume_mount_it(self):
        sandbox = self.create(volumes=["data"])
        output_of(sandbox, "echo kept >/var/tmp/file")
        snapshot = sandbox.snapshot()
        self.assertEqual(output_of(self.create(snapshot=snapshot), "ls /var/tmp"), "file")

        [fork] = sandbox.fork(1)
        self.addCleanup(fork.kill, now=True)
        self.has_the_volume(fork)
        sandbox.suspend()
        await_suspension(sandbox)
        self.assertEqual(output_of(sandbox, "cat /var/tmp/file"), "kept")
        self.has_the_volume(sandbox)

    def test_the_volume_hides_an_archives_files_at_its_path(self):
        origin = self.create()
        output_of(origin, f"mkdir -m 700 {PATH}; cd {PATH}; mkdir set; echo other >set/train.csv; touch new ../beside")
        restored = self.create(snapshot=origin.snapshot(), volumes=["data"])
        self.has_the_volume(restored)
        output_of(restored, "test -e /var/tmp/beside")

    def test_zz_a_build_does_not_get_a_volume_that_is_always_mounted(self):
        always = '[{"op": "remove", "path": "/spec/volumes/0/optional"}]'
        kubectl("patch", "sbc", "my-agent-shell", "--type=json", "--patch", always)
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "Dockerfile").write_text(f"FROM {DEBIAN}\nRUN mkdir {PATH} && touch {PATH}/built\n")
            Sandbox.build(RUNTIME, folder, "app")
        self.has_the_volume(self.create(snapshot="app"))
