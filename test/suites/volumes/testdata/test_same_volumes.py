"""The class has reuse, and the optional volume cache."""

import unittest

from omnia_sandboxes import Sandbox
from support import RUNTIME, output_of, pod_of


class SameVolumesTest(unittest.TestCase):
    def pod_with(self, volumes, check):
        sandbox = Sandbox.create(RUNTIME, volumes=volumes)
        output_of(sandbox, check)
        pod = pod_of(sandbox)
        sandbox.kill(now=True)
        return pod

    def test_a_pod_serves_only_claims_with_its_mounts(self):
        writable = self.pod_with(["cache"], "echo kept >/mnt/cache/file")
        self.assertEqual(self.pod_with(["cache:/mnt/cache/:rw"], "grep kept /mnt/cache/file"), writable)
        others = {
            self.pod_with([], "test ! -e /mnt/cache"),
            self.pod_with(["cache:ro"], "grep kept /mnt/cache/file && test ! -w /mnt/cache"),
            self.pod_with(["cache:/srv"], "grep kept /srv/file && test ! -e /mnt/cache"),
        }
        self.assertEqual(len(others - {writable}), 3)
