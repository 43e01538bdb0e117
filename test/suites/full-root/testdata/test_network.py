"""The class has a Connection to the mirror, and a pool with one free sandbox."""

import unittest

from omnia_sandboxes import Sandbox
from support import DEBIAN, MIRROR, RUNTIME, kubectl, output_of, pod_of

FETCH = f"curl -fsS --max-time 10 -o /dev/null {MIRROR}/Packages"


class NetworkTest(unittest.TestCase):
    def test_no_network_takes_no_pooled_sandbox_and_reaches_nothing(self) -> None:
        pooled = kubectl("get", "pods", "-o", "jsonpath={.items[*].metadata.name}").split()

        offline = Sandbox.create(RUNTIME, network=False)
        self.assertNotIn(pod_of(offline), pooled)
        self.assertFalse(offline.get_info().network)

        # These settings are the class's own.
        online = Sandbox.create(RUNTIME, image=DEBIAN, cpu=1, memory="512Mi")
        self.assertIn(pod_of(online), pooled)
        output_of(online, FETCH)

        self.assertNotEqual(offline.commands.run(FETCH).exit_code, 0)

        # Knowing the address of the other sandbox's proxy does not help.
        proxy = output_of(online, f"curl -so /dev/null -w '%{{remote_ip}}' {MIRROR}/Packages")
        connect = f"timeout 5 bash -c '</dev/tcp/{proxy}/3128'"
        output_of(online, connect)
        self.assertNotEqual(offline.commands.run(connect).exit_code, 0)
