"""A sandbox that started from a snapshot returns to it. The class has full root, and the volume /scratch."""

import unittest

from losses import after_loss, delete_pod, restart_container
from omnia_sandboxes import Sandbox
from store import archives
from support import RUNTIME, kubectl, output_of

READ = "echo $(cat /file /scratch/file) $(ls /later /scratch/later 2>/dev/null)"
CHANGE = "echo changed | tee /file /scratch/file /later /scratch/later"


class ReturnsTest(unittest.TestCase):
    def test_lost_files_are_back_before_the_next_command(self) -> None:
        source = Sandbox.create(RUNTIME)
        output_of(source, "echo saved | tee /file /scratch/file")
        snapshot = source.snapshot("base")
        taken_at = kubectl("get", "sbsnap", snapshot.id, "-o", "jsonpath={.status.takenAt}")
        sandbox = Sandbox.create(RUNTIME, snapshot="base")

        with self.subTest("a restarted container keeps its volume"):
            output_of(sandbox, CHANGE)
            restart_container(sandbox)
            result = after_loss(sandbox, READ)
            self.assertEqual(result.stdout, "saved changed /scratch/later\n")
            self.assertIn(f"outside of /scratch are back as they were in the snapshot of {taken_at}.", result.notice)
            self.assertIsNone(sandbox.commands.run("true").notice)

        with self.subTest("a new pod, after the name has moved and its snapshots were deleted"):
            output_of(source, CHANGE)
            source.snapshot("base")
            self.assertTrue(Sandbox.delete_snapshot(RUNTIME, "base"))
            self.assertEqual(Sandbox.list_snapshots(RUNTIME), [])
            delete_pod(sandbox)
            result = after_loss(sandbox, READ)
            self.assertEqual(result.stdout, "saved saved\n")
            self.assertIn(f"The files are back as they were in the snapshot of {taken_at}.", result.notice)

        self.assertNotEqual(archives(), [])
        sandbox.kill(now=True)
        kubectl("wait", "sbsnap", "--all", "--for=delete", "--timeout=2m")
        self.assertEqual(archives(), [])
