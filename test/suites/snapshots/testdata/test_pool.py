"""The class has full root, and a pool with two free sandboxes."""

import unittest

from losses import after_loss, restart_container
from omnia_sandboxes import Sandbox
from support import RUNTIME, kubectl, output_of, pod_of


def pooled_pods() -> list[str]:
    """Returns the pods that were created for the pool, including those with which it has refilled."""
    return kubectl("get", "sbx", "-o", "jsonpath={.items[?(@.spec.poolName)].status.podName}").split()


class PoolTest(unittest.TestCase):
    def test_a_fork_and_a_create_take_pooled_sandboxes(self) -> None:
        source = Sandbox.create(RUNTIME, memory="256Mi")  # This size is not the pool's.
        output_of(source, "echo changed >/etc/motd; rm /usr/bin/yes")
        source.snapshot("base")
        changes = "cat /etc/motd; test ! -e /usr/bin/yes"

        created = Sandbox.create(RUNTIME, snapshot="base", memory="512Mi")
        self.assertEqual(output_of(created, changes), "changed")
        self.assertNotIn(pod_of(source), pooled_pods())
        self.assertIn(pod_of(created), pooled_pods())

        created.files.write("/second", "generation")
        (fork,) = created.fork()
        self.assertEqual(output_of(fork, f"{changes} && cat /second"), "changed\ngeneration")
        self.assertIn(pod_of(fork), pooled_pods())

        # Its pod was not created for a snapshot, and the fork's snapshot has been deleted.
        restart_container(fork)
        self.assertEqual(after_loss(fork, f"{changes} && cat /second").stdout, "changed\ngeneration")
