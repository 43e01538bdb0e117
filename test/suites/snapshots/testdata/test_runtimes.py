"""The namespace has a second runtime with the same class settings."""

import unittest

from omnia_sandboxes import Client, Forbidden, Sandbox, SnapshotNotFound
from support import RUNTIME, kubectl, output_of

OTHER = "other"


class RuntimesTest(unittest.TestCase):
    def test_another_runtime_cannot_list_restore_or_delete(self) -> None:
        source = Sandbox.create(RUNTIME)
        source.files.write("/secret", "mine")
        snapshot = source.snapshot("base")
        other = Client(token=kubectl("create", "token", f"{OTHER}-facade", "--audience=sandbox-gateway"))

        self.assertEqual(Sandbox.list_snapshots(OTHER, client=other), [])
        with self.assertRaises(Forbidden):
            Sandbox.list_snapshots(RUNTIME, client=other)
        for reference in "base", snapshot.id:
            with self.assertRaises(SnapshotNotFound):
                Sandbox.create(OTHER, snapshot=reference, client=other)
            with self.assertRaises(Forbidden):
                Sandbox.create(RUNTIME, snapshot=reference, client=other)
            self.assertFalse(Sandbox.delete_snapshot(OTHER, reference, client=other))
            with self.assertRaises(Forbidden):
                Sandbox.delete_snapshot(RUNTIME, reference, client=other)

        # Each runtime has names of its own.
        theirs = Sandbox.create(OTHER, client=other).snapshot("base")
        self.assertEqual([found.id for found in Sandbox.list_snapshots(OTHER, client=other)], [theirs.id])
        self.assertEqual([found.id for found in Sandbox.list_snapshots(RUNTIME)], [snapshot.id])
        self.assertEqual(output_of(Sandbox.create(RUNTIME, snapshot="base"), "cat /secret"), "mine")
        self.assertTrue(Sandbox.delete_snapshot(RUNTIME, "base"))
