"""These tests need a gateway, which test/clients provides: run make test-clients."""

import os
import subprocess
import sys
import unittest
from pathlib import Path
from unittest.mock import Mock, patch

from omnia_sandboxes import CommandResult, Sandbox, SandboxError, ToolError

ROOT = Path(__file__).parents[2]


def settings(**values):
    return patch.dict(os.environ, {f"OMNIA_SANDBOX_{name}": value for name, value in values.items()})


class SandboxTest(unittest.TestCase):
    def setUp(self):
        self.sandbox = Sandbox.create("agent")
        self.command, self.files = self.sandbox.commands.run, self.sandbox.files

    def test_names_are_taken_literally(self):
        for name in ["-dash", "--help", "a b", "$(id)", "[a]*", "a\\nb", "it's"]:
            self.files.write(name, name)
            self.assertEqual([self.files.read(name), self.files.list(name)[0].path], [name, name])
            self.files.remove(name)
            self.assertFalse(self.files.exists(name))

    def test_example(self):
        output = subprocess.check_output([sys.executable], input=(ROOT / "examples/agent/agent.py").read_bytes())
        self.assertEqual(output.decode(), f"{os.uname().sysname}\nAda\nGrace\nstarted\ndone\n")

    def test_commands(self):
        result = self.command("pwd; cat; echo $A >&2; exit 3", cwd="/", envs={"A": "é"}, stdin="in")
        self.assertEqual(result, CommandResult("/\nin", "é\n", 3, False, False))
        self.assertEqual(self.command(["echo", "$A"]).stdout, "$A\n")
        self.assertTrue(self.command("sleep 30", timeout=0.1).timed_out)
        self.assertTrue(self.command("seq 200000", max_output_bytes=1 << 20).truncated)

    def test_the_limit_of_a_class_is_lifted(self):
        self.assertEqual(len(self.command("seq 200000", max_output_bytes=1 << 20).stdout), 1 << 20)

    def test_output_arrives_before_the_command_ends(self):
        stderr = []
        command = "echo €; until [ -e seen ]; do sleep 0.05; done; cat seen >&2"
        self.command(command, on_stdout=lambda text: self.files.write("seen", text), on_stderr=stderr.append)
        self.assertEqual(stderr, ["€\n"])

    def test_error_of_a_callback_is_raised_unchanged(self):
        self.assertRaises(BrokenPipeError, self.command, "echo", on_stdout=Mock(side_effect=BrokenPipeError))

    def test_files_keep_their_content(self):
        for text in ["€" * 800_000, "\ufeff" + "€\u2028😀\r\n" * 20_000, "x" * (1 << 20), ""]:
            self.files.write("file", text)
            self.assertTrue(self.files.read("file") == text, repr(text[:5]))
        data = os.urandom(5_000_000)
        self.files.write("file", data)
        self.assertTrue(self.files.read("file", format="bytes") == data)
        self.assertRaisesRegex(SandboxError, "not UTF-8", self.files.read, "file")

    def test_folders(self):
        self.files.write("a/b/c", "x")
        self.assertEqual([(e.path, e.type) for e in self.files.list("a", depth=2)], [("a/b", "directory"), ("a/b/c", "file")])
        self.assertEqual([self.files.exists(path) for path in ["a", "a/b/c", "a/x", "a/b/c/d"]], [True, True, False, False])
        self.assertRaises(ToolError, self.files.exists, "x" * 300)
        self.command("seq 10001 | xargs touch", cwd="a")
        self.assertRaisesRegex(SandboxError, "too many entries", self.files.list, "a")
        self.assertRaises(ToolError, self.files.remove, "a")
        self.files.remove("a", recursive=True)
        self.assertRaises(ToolError, self.files.read, "a/b/c")

    def test_wrong_settings_are_named(self):
        for name, value in [("TOKEN", ""), ("TOKEN_FILE", "missing"), ("GATEWAY", "host:80"), ("GATEWAY", "http://127.0.0.1:1")]:
            with settings(**{name: value}):
                self.assertRaisesRegex(SandboxError, f"OMNIA_SANDBOX_{name}", Sandbox.create, "agent", timeout=1)
        for session in ["", "..", "-"]:
            self.assertRaisesRegex(SandboxError, "must begin", Sandbox.create, "agent", session)
