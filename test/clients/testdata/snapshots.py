"""Snapshots and forks of a sandbox with full root. OTHER_KEY is a key of the runtime "agent"."""

import asyncio
import json
import os
import subprocess
import unittest

from omnia_sandboxes import AsyncSandbox, Client, Forbidden, Sandbox, SandboxError, SnapshotNotFound

RUNTIME = "my-agent"
# SIGQUIT ends the tool server at once, and with it the container.
DIE = "kill -QUIT 1; sleep 600"


def kubectl(*args):
    return subprocess.check_output(["kubectl", "-n", os.environ["NS"], *args], text=True)


def snapshots_of(sandbox):
    """Returns the objects, including those that are deleted but whose archive is still stored."""
    items = json.loads(kubectl("get", "sandboxsnapshots", "-o", "json"))["items"]
    return [item["metadata"]["name"] for item in items if item["spec"]["origin"]["sessionID"] == sandbox.session]


class Snapshots(unittest.TestCase):
    def create(self, **options):
        sandbox = Sandbox.create(RUNTIME, **options)
        self.addCleanup(sandbox.kill, now=True)
        return sandbox

    def listed(self, sandbox):
        return [(item.id, item.name) for item in Sandbox.list_snapshots(RUNTIME) if item.session == sandbox.session]

    def test_a_name_moves_and_a_deletion_harms_no_sandbox(self):
        source = self.create()
        source.files.write("/opt/version", "1")
        first = source.snapshot("base")
        self.assertEqual((first.name, first.session, first.image), ("base", source.session, source.get_info().image))
        self.assertGreater(first.size, 0)
        self.assertIsNone(first.expires_at)
        self.assertEqual(self.listed(source), [(first.id, "base")])
        old = self.create(snapshot="base")

        source.files.write("/opt/version", "2")
        second = source.snapshot("base", keep=True)
        self.assertIsNone(second.expires_at)
        self.assertEqual(self.listed(source), [(second.id, "base")])
        new = self.create(snapshot="base")
        by_id = self.create(snapshot=second)

        self.assertEqual([Sandbox.delete_snapshot(RUNTIME, "base") for _ in range(2)], [True, False])
        self.assertEqual(self.listed(source), [])
        self.assertRaises(SnapshotNotFound, self.create, snapshot="base")
        for sandbox, version in [(old, "1"), (new, "2"), (by_id, "2")]:
            self.assertEqual(sandbox.files.read("/opt/version"), version)
            self.assertIn("structuredContent", sandbox.call("list_files"))
            self.assertEqual(Sandbox.connect(RUNTIME, sandbox.session).files.read("/opt/version"), version)
        self.assertEqual(Sandbox.create(RUNTIME, new.session, snapshot="base").files.read("/opt/version"), "2")

    def test_a_snapshot_without_a_name_expires_unless_it_is_kept(self):
        source = self.create()
        expiring, kept = source.snapshot(), source.snapshot(keep=True)
        for snapshot in expiring, kept:
            self.addCleanup(Sandbox.delete_snapshot, RUNTIME, snapshot.id)
        self.assertGreater(expiring.expires_at, expiring.created_at)
        self.assertIsNone(kept.expires_at)

    def test_forks_inherit_and_diverge(self):
        source = self.create(envs={"COLOUR": "green"}, metadata={"run": "forks"}, end_after=3600)
        source.commands.run("echo source >log")
        server = source.commands.run("cat", background=True, stdin=True)
        forks = source.fork(3)
        for number, fork in enumerate(forks):
            fork.commands.run(f"echo $COLOUR {number} >>log")
        self.assertEqual([fork.files.read("log") for fork in forks], [f"source\ngreen {n}\n" for n in range(3)])
        self.assertEqual(source.files.read("log"), "source\n")
        server.send_stdin("still running")
        server.close_stdin()
        self.assertEqual(server.wait().stdout, "still running")
        self.assertGreaterEqual(forks[0].get_info().end_at, source.get_info().end_at)

        self.assertEqual(self.listed(source), [])
        (stored,) = snapshots_of(source)
        (grandchild,) = asyncio.run(AsyncSandbox(forks[2]).fork())
        result = asyncio.run(grandchild.commands.run("cat log; echo $COLOUR"))
        self.assertEqual(result.stdout, "source\ngreen 2\ngreen\n")
        self.assertEqual(Sandbox.kill_all(RUNTIME, metadata={"run": "forks"}), 5)
        kubectl("wait", "--for=delete", "--timeout=2m", f"sandboxsnapshot/{stored}")

    def test_a_fork_that_is_interrupted_in_the_queue_leaves_nothing(self):
        def limit_to(sandboxes):
            patch = {"spec": {"sandbox": {"maxConcurrent": sandboxes}}}
            kubectl("patch", f"agentruntime/{RUNTIME}", "--type=merge", "-p", json.dumps(patch))

        def interrupt_if_queued(text):
            if "Queued" in text:
                raise KeyboardInterrupt

        source = self.create()
        limit_to(2)
        self.addCleanup(limit_to, 20)
        self.assertRaises(KeyboardInterrupt, source.fork, 3, on_progress=interrupt_if_queued)
        self.assertEqual([info.session for info in Sandbox.list(RUNTIME)], [source.session])
        self.assertEqual(self.listed(source), [])

    def test_a_restarted_fork_gets_its_files_back(self):
        source = self.create()
        source.files.write("/opt/version", "1")
        (fork,) = source.fork()
        self.addCleanup(fork.kill, now=True)
        fork.files.write("/opt/version", "2")
        self.assertRaises(SandboxError, fork.commands.run, DIE, timeout=0)
        self.assertRaisesRegex(SandboxError, "snapshot of .* has not run", fork.snapshot)
        result = fork.commands.run("cat /opt/version")
        self.assertEqual(result.stdout, "1")
        self.assertIn("snapshot", result.notice)
        loss = fork.last_disruption()
        self.assertLessEqual(loss.restored_to, loss.at)

    def test_another_runtime_has_no_access(self):
        snapshot = self.create().snapshot("private")
        other = Client(token=os.environ["OTHER_KEY"])
        self.assertEqual(Sandbox.list_snapshots("agent", client=other), [])
        self.assertRaises(Forbidden, Sandbox.list_snapshots, RUNTIME, client=other)
        for reference in (snapshot.name, snapshot.id):
            self.assertRaises(SnapshotNotFound, Sandbox.create, "agent", snapshot=reference, client=other)
            self.assertFalse(Sandbox.delete_snapshot("agent", reference, client=other))
            self.assertRaises(Forbidden, Sandbox.delete_snapshot, RUNTIME, reference, client=other)
        self.assertTrue(Sandbox.delete_snapshot(RUNTIME, snapshot))
