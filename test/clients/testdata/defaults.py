"""What a program gets that sets no option. The class has snapshots, and gives MCP's commands one second."""

import json
import unittest
import urllib.error
import urllib.request
from unittest.mock import patch

from omnia_sandboxes import CommandStopped, Ended, Sandbox

NUMBERS = "".join(f"{n}\n" for n in range(1, 500_001))


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.command = cls.enterClassContext(Sandbox.create("my-agent")).commands.run

    def test_output_is_whole(self):
        for options in ({}, {"timeout": 0}):
            result = self.command("seq 500000", **options)
            self.assertTrue(result.stdout == NUMBERS and not result.truncated, options)

    def test_endless_output_stops_its_command(self):
        for options in ({}, {"timeout": 0}):
            with self.assertRaisesRegex(CommandStopped, "stderr exceeded 64 MiB.*max_output_bytes") as raised:
                self.command("echo $$; exec yes >&2", **options)
            self.assertEqual(raised.exception.reason, "OutputTooLarge")
            self.command(f"while kill -0 {raised.exception.stdout.strip()}; do sleep 0.02; done")

    def test_a_command_outlasts_the_timeout_for_mcp(self):
        self.assertEqual(self.command("sleep 1.5; echo done").stdout, "done\n")

    def test_only_the_default_timeout_is_an_error(self):
        self.assertTrue(self.command("sleep 600", timeout=0.1).timed_out)
        with (
            patch("omnia_sandboxes._commands.DEFAULT_COMMAND_SECONDS", 0.1),
            self.assertRaisesRegex(CommandStopped, "give a longer timeout") as raised,
        ):
            self.command("sleep 600")
        self.assertEqual(raised.exception.reason, "DefaultTimeout")


class Ends(unittest.TestCase):
    def test_mcp_url_creates_no_other_sandbox(self):
        sandbox = Sandbox.create("my-agent", envs={"A": "b"})
        sandbox.kill(now=True)
        call = {"name": "run_command", "arguments": {"command": "true"}}
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}).encode()
        headers = {"Content-Type": "application/json", "Accept": "application/json, text/event-stream"}
        request = urllib.request.Request(sandbox.mcp_url, body, {**headers, **sandbox.mcp_headers()})
        try:
            answer = urllib.request.urlopen(request)
        except urllib.error.HTTPError as refusal:
            answer = refusal
        with answer:
            self.assertIn(b"SandboxEnded", answer.read())

    def test_a_block_leaves_its_sandbox_suspended(self):
        for session, at_end in (("at-end", True), ("inside", False)):
            with Sandbox.create("my-agent", session, suspend_at_end=at_end) as sandbox:
                sandbox.files.write("file", "kept")
                if not at_end:
                    sandbox.suspend()
            self.assertEqual(sandbox.get_info().state, "suspended")
            self.assertEqual(Sandbox.connect("my-agent", session).files.read("file"), "kept")
            sandbox.kill(now=True)

    def test_a_later_block_suspends_it_again_unless_it_is_killed(self):
        Sandbox.create("my-agent", "bob", suspend_at_end=True)
        with Sandbox.connect("my-agent", "bob") as sandbox:
            pass
        self.assertEqual(sandbox.get_info().state, "suspended")
        with Sandbox.connect("my-agent", "bob") as sandbox:
            sandbox.kill()
        with self.assertRaises(Ended):
            while sandbox.get_info().state == "running":  # during the grace period
                pass
