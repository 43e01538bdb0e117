"""Settings, limits and deadlines, against the real gateway that test/clients provides."""

import os
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

from omnia_sandboxes import Ended, Forbidden, Interrupted, Sandbox, SandboxError


class Gateway(unittest.TestCase):
    def setUp(self) -> None:
        self.sandbox = Sandbox.create("agent")
        self.addCleanup(self.sandbox.kill, now=True)

    def test_connect_needs_an_existing_sandbox(self) -> None:
        self.assertRaises(Ended, Sandbox.connect, "agent", "absent")
        self.assertEqual(Sandbox.connect("agent", self.sandbox.session).mcp_url, self.sandbox.mcp_url)

    def test_a_file_may_have_exactly_max_bytes(self) -> None:
        self.sandbox.files.write("five", "12345")
        self.assertEqual(self.sandbox.files.read("five", max_bytes=5), "12345")
        with self.assertRaisesRegex(SandboxError, "more than 4 bytes: give a larger max_bytes"):
            self.sandbox.files.read("five", max_bytes=4)

    def test_a_call_of_a_tool_has_a_deadline(self) -> None:
        with self.assertRaisesRegex(Interrupted, "timed out"):
            self.sandbox.call("run_command", {"command": "tail -f /dev/null"}, timeout=0.3)

    def test_an_unknown_tool_is_named(self) -> None:
        self.assertRaisesRegex(SandboxError, "unknown tool", self.sandbox.call, "missing")

    def test_the_token_file_is_read_for_every_call(self) -> None:
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "token")
        token = os.environ["OMNIA_SANDBOX_TOKEN"]
        with patch.dict(os.environ, OMNIA_SANDBOX_TOKEN_FILE=str(file)):
            file.write_text("wrong\n")
            self.assertRaises(Forbidden, self.sandbox.get_info)
            file.write_text(token + "\n")
            self.assertEqual(self.sandbox.get_info().session, self.sandbox.session)
            self.assertEqual(self.sandbox.mcp_headers(), {"Authorization": f"Bearer {token}"})
