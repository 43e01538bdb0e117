"""One pod serves every kind of claim in turn. The runtime has room for one, and its class the volume /scratch."""

import tempfile
import unittest
from pathlib import Path

from losses import after_loss, restart_container
from omnia_sandboxes import Sandbox
from support import APP, RUNTIME, await_suspension, kubectl, output_of, pod_of

READ = "echo $(cat /built /saved /scratch/file 2>/dev/null) $OF_TEMPLATE $OF_CLAIM $APP_MODE"


class TurnsTest(unittest.TestCase):
    def serves(self, sandbox: Sandbox, at_first: str, after_restart: str) -> None:
        self.pods.add(pod_of(sandbox))
        self.assertEqual(output_of(sandbox, READ), at_first)
        output_of(sandbox, "echo kept >/scratch/file")
        restart_container(sandbox)
        result = after_loss(sandbox, READ)
        self.assertEqual(result.stdout.strip(), after_restart)
        self.assertIn("was restarted", result.notice)
        self.pods.add(pod_of(sandbox))
        sandbox.kill(now=True)

    def create(self, **options) -> Sandbox:
        sandbox = Sandbox.create(RUNTIME, **options)
        self.assertIsNone(sandbox.last_disruption())
        return sandbox

    def test_each_finds_only_its_own_before_and_after_a_restart(self) -> None:
        self.pods = set()
        suspended = self.create()
        output_of(suspended, "echo saved >/saved")
        suspended.suspend()
        await_suspension(suspended)
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "Dockerfile").write_text(f"FROM {APP}\nENV OF_TEMPLATE=env\nRUN echo built >/built\n")
            Sandbox.build(RUNTIME, folder, "app")

        self.serves(self.create(), "", "kept")
        self.serves(self.create(snapshot="app"), "built env test", "built kept env test")
        self.serves(self.create(envs={"OF_CLAIM": "secret"}), "secret", "kept secret")

        name = min(self.pods).rpartition("-")[0]
        kubectl("wait", "sbx", name, "--for=jsonpath={.status.use.number}=4", "--timeout=2m")
        output_of(suspended, "true")
        self.assertEqual(suspended.last_disruption().reason, "Suspended")
        self.serves(suspended, "saved", "saved kept")
        self.assertEqual(len(self.pods), 1, self.pods)
