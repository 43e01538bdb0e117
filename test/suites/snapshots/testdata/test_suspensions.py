"""A suspension keeps the whole disk. The class has full root, and no volume."""

import unittest

from losses import after_loss, delete_pod, restart_container
from omnia_sandboxes import Sandbox, SandboxError
from store import archives
from support import RUNTIME, await_suspension, claim_of, kubectl, output_of, pod_of
from test_forks import START, query

# PostgreSQL has its shared memory in /dev/shm.
KEPT = (
    'The sandbox was suspended. Any changes to these paths were not saved: "/dev/shm". '
    "All processes from before are gone. The files on its disk were kept."
)


def snapshot_of(sandbox: Sandbox) -> str:
    return kubectl("get", claim_of(sandbox), "-o", "jsonpath={.status.snapshotRef.name}")


class SuspensionsTest(unittest.TestCase):
    def test_a_running_database_survives_and_is_forked_while_it_is_suspended(self) -> None:
        sandbox = Sandbox.create(RUNTIME, cpu=2, memory="1Gi", envs={"STAGE": "test"})
        self.addCleanup(sandbox.kill, now=True)
        install = "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes postgresql"
        output_of(sandbox, install, timeout=600)
        output_of(sandbox, START, timeout=120)
        query(sandbox, "create table notes (text text); insert into notes values ('first')")
        pod = pod_of(sandbox)

        sandbox.suspend()
        first = snapshot_of(sandbox)
        kubectl("wait", "pod", pod, "--for=delete", "--timeout=1m")
        self.assertEqual(kubectl("get", "pvc", "-o", "name"), "")
        self.assertEqual(Sandbox.list_snapshots(RUNTIME), [])
        self.assertFalse(Sandbox.delete_snapshot(RUNTIME, first))
        kubectl("delete", "sbsnap", first, "--wait=false")  # Not even this costs its files.

        [fork] = sandbox.fork(timeout=300)
        self.assertEqual(sandbox.get_info().state, "suspended")
        output_of(fork, START, timeout=120)
        self.assertEqual(query(fork, "select text from notes"), "first")
        fork.kill(now=True)

        result = sandbox.commands.run("echo $STAGE $(pgrep -c postgres)")
        self.assertEqual((result.stdout, result.notice), ("test 0\n", KEPT))
        output_of(sandbox, START, timeout=120)
        query(sandbox, "insert into notes values ('second')")

        sandbox.suspend()
        kubectl("wait", "sbsnap", first, "--for=delete", "--timeout=1m")
        output_of(sandbox, "touch /after")
        delete_pod(sandbox)
        result = after_loss(sandbox, "ls /after")
        self.assertNotEqual(result.exit_code, 0)
        taken_at = kubectl("get", "sbsnap", snapshot_of(sandbox), "-o", "jsonpath={.status.takenAt}")
        self.assertIn(f"The files are back as they were in the snapshot of {taken_at}.", result.notice)
        output_of(sandbox, START, timeout=120)
        self.assertEqual(query(sandbox, "select string_agg(text, ', ' order by text) from notes"), "first, second")
        self.assertEqual(len(archives()), 1)

    def test_at_its_end_it_keeps_the_last_line_that_a_process_has_reported(self) -> None:
        sandbox = Sandbox.create(RUNTIME, suspend_at_end=True)
        self.addCleanup(sandbox.kill, now=True)
        count = "for ((n = 1; ; n++)); do echo $n >>/etc/count; echo $n; sleep 0.01; done"
        counter = sandbox.commands.run(count, background=True)
        sandbox.end_after(2)
        seen = b""
        with self.assertRaises(SandboxError):
            for _, data in counter.output(timeout=120):
                seen += data

        await_suspension(sandbox)
        self.assertGreaterEqual(int(output_of(sandbox, "tail -1 /etc/count")), int(seen.split()[-1]))

    def test_a_restarted_sandbox_is_suspended_and_its_next_notice_still_reports_the_loss(self) -> None:
        sandbox = Sandbox.create(RUNTIME, suspend_at_end=True)
        self.addCleanup(sandbox.kill, now=True)
        output_of(sandbox, "touch /before")
        restart_container(sandbox)
        sandbox.end_after(5)
        await_suspension(sandbox)

        result = after_loss(sandbox, "ls /before")
        self.assertNotEqual(result.exit_code, 0)
        self.assertRegex(result.notice, "^The sandbox was restarted .* The sandbox was suspended.")
        self.assertNotIn("kept", result.notice)
