"""With fail_on_loss, a lost container is an error, and never an exit code or an empty sandbox."""

import subprocess
import unittest
from collections.abc import Callable

from losses import when_reachable
from omnia_sandboxes import Interrupted, Lost, Sandbox
from support import APP, NAMESPACE, RUNTIME, kubectl, output_of, pod_of


class LossesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.sandbox = Sandbox.create(RUNTIME, image=APP, fail_on_loss=True)
        self.addCleanup(self.sandbox.kill, now=True)
        output_of(self.sandbox, "touch /before")
        self.pod = pod_of(self.sandbox)

    def assert_lost(self, lose: Callable[[], object]) -> None:
        with self.assertRaises((Lost, Interrupted)):
            self.sandbox.commands.run("echo begun; sleep 600", timeout=600, on_stdout=lambda _: lose())
        with self.assertRaises(Lost):
            when_reachable(lambda: self.sandbox.commands.run("true"))
        with self.assertRaises(Lost):
            self.sandbox.files.write("/after", "")

        # A caller without the option goes on, in a new container of the same image.
        unaware = Sandbox.connect(RUNTIME, self.sandbox.session)
        found = when_reachable(lambda: output_of(unaware, "echo $APP_MODE $(ls / | grep -E 'before|after')"))
        self.assertEqual(found, "test")

    def test_a_deleted_pod(self) -> None:
        self.assert_lost(lambda: kubectl("delete", "pod", self.pod, "--wait=false"))

    def test_a_restarted_container(self) -> None:
        # The exec may end with the container, so its exit code says nothing.
        kill = ["kubectl", "exec", "--namespace", NAMESPACE, self.pod, "--", "kill", "1"]
        self.assert_lost(lambda: subprocess.run(kill, check=False))
        self.assertEqual(kubectl("get", "pod", self.pod, "-o", "jsonpath={..containerStatuses[0].restartCount}"), "1")
