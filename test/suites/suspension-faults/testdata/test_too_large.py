"""A sandbox is too large to be suspended. The server's --snapshot-max-size is 64Mi."""

import unittest
from datetime import UTC, datetime

from omnia_sandboxes import NotReady, Sandbox, SandboxError, SnapshotFailed
from support import RUNTIME, await_suspension, claim_of, kubectl, output_of

REFUSAL = r"runs no more commands. Download .* it ends at 20.*\(TooLarge\)"


class TooLargeTest(unittest.TestCase):
    def test_it_goes_on_after_a_request_and_keeps_its_pod_once_it_is_due(self) -> None:
        sandbox = Sandbox.create(RUNTIME, suspend_at_end=True)
        claim = claim_of(sandbox)
        output_of(sandbox, "head -c 70m /dev/urandom >/large; mkdir /out; echo wanted >/out/result")
        job = sandbox.commands.run("read line; echo got $line", background=True, stdin=True)

        with self.assertRaisesRegex(SnapshotFailed, r"keeps running.*\(TooLarge\).*--snapshot-max-size"):
            sandbox.suspend()
        job.send_stdin("input\n")
        self.assertEqual(job.wait().stdout, "got input\n")

        sandbox.end_after(1)
        kubectl("wait", claim, "--for=jsonpath={.status.suspension.deadline}", "--timeout=2m")
        refused = {
            "a command": lambda: sandbox.commands.run("true"),
            "a background command": lambda: sandbox.commands.run("true", background=True),
            "an upload": lambda: sandbox.files.write("/out/result", "changed"),
            "a tool": lambda: sandbox.call("run_command", {"command": "true"}),
            "a new lifetime": lambda: sandbox.end_after(3600),
        }
        for name, call in refused.items():
            with self.subTest(name), self.assertRaisesRegex(SandboxError, REFUSAL):
                call()
        self.assertEqual([entry.path for entry in sandbox.files.list("/out")], ["/out/result"])
        self.assertEqual(sandbox.call("read_file", {"path": "/out/result"})["structuredContent"]["content"], "wanted\n")
        self.assertEqual(Sandbox.connect(RUNTIME, sandbox.session).files.read("/out/result"), "wanted\n")

        left = sandbox.get_info().retained_until - datetime.now(UTC)
        self.assertEqual(left.days, 29)
        limit = ("patch", "agentruntime", RUNTIME, "--type=merge", "--patch")
        kubectl(*limit, "spec: {sandbox: {maxConcurrent: 1}}")
        with self.assertRaisesRegex(NotReady, f"suspension fails: {claim.split('/')[1]}"):
            Sandbox.create(RUNTIME, timeout=5)
        kubectl(*limit, "spec: {sandbox: {maxConcurrent: 10}}")
        sandbox.kill(now=True)

    def test_a_retry_succeeds_once_the_large_file_is_removed(self) -> None:
        sandbox = Sandbox.create(RUNTIME, suspend_at_end=True)
        self.addCleanup(sandbox.kill, now=True)
        output_of(sandbox, "head -c 70m /dev/urandom >/large; echo wanted >/result; touch /dev/shm/lost")
        sandbox.end_after(1)
        kubectl("wait", claim_of(sandbox), "--for=jsonpath={.status.suspension.deadline}", "--timeout=2m")

        sandbox.files.remove("/large")
        sandbox.suspend()
        await_suspension(sandbox)
        result = sandbox.commands.run("cat /result")
        self.assertEqual(result.stdout, "wanted\n")
        self.assertIn('Any changes to these paths were not saved: "/dev/shm".', result.notice)
