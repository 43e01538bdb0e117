"""These tests run against the fake gateway, and those without a script also against the real one: run make test-clients."""

import base64
import json
import os
import subprocess
import sys
import tempfile
import unittest
from datetime import datetime, timezone
from pathlib import Path
from unittest.mock import Mock, patch
from urllib.request import ProxyHandler, Request, build_opener

from omnia_sandboxes import CommandResult, Disruption, Ended, Interrupted, Limit, NotReady, Sandbox, SandboxError, ToolError

GATEWAY = os.environ["OMNIA_SANDBOX_GATEWAY"]
ROOT = Path(__file__).parents[2]
direct = build_opener(ProxyHandler({}))
REAL_GATEWAY = "TEST_REAL_GATEWAY" in os.environ


def scripted(test):
    """Leaves a test out of the run against the real gateway. That is not a skip, because the other run has it."""
    return None if REAL_GATEWAY else test


def script(*steps):
    if REAL_GATEWAY and not steps:
        return
    direct.open(Request(GATEWAY, json.dumps(steps).encode(), method="PUT")).close()


def sent(field):
    with direct.open(GATEWAY) as response:
        return [request.get(field) for request in json.load(response)]


def settings(**values):
    return patch.dict(os.environ, {f"OMNIA_SANDBOX_{name}": value for name, value in values.items()})


class SandboxTest(unittest.TestCase):
    def setUp(self):
        script()
        self.sandbox = Sandbox.create("agent")
        self.command, self.files = self.sandbox.commands.run, self.sandbox.files
        script()

    @scripted
    def test_metrics_need_a_newer_gateway(self):
        with self.assertRaisesRegex(SandboxError, "too old for this call") as raised:
            self.sandbox.metrics()
        self.assertEqual(raised.exception.reason, "Unsupported")

    @scripted
    def test_read_has_a_maximum(self):
        self.command("truncate -s 1T sparse; printf 12345 > five")
        self.addCleanup(self.command, "rm sparse five")
        script()
        with self.assertRaisesRegex(SandboxError, "more than 268435456 bytes: give a larger max_bytes") as raised:
            self.files.read("sparse", "bytes")
        self.assertEqual((raised.exception.reason, len(sent("url"))), ("TooLarge", 1))
        self.assertEqual(self.files.read("five", max_bytes=5), "12345")
        lie = {"result": {"structuredContent": {"content": "123", "encoding": "utf-8", "eof": False, "size": 1}}}
        script(lie, lie)
        with self.assertRaisesRegex(SandboxError, "more than 5 bytes"):
            self.files.read("five", max_bytes=5)

    @scripted
    def test_a_file_that_shrinks_between_two_pieces_is_read_again(self):
        self.files.write("shrunk", "new")
        script({"result": {"structuredContent": {"content": "older", "encoding": "utf8", "eof": False, "size": 9}}})
        self.assertEqual(self.files.read("shrunk"), "new")

    def test_names_are_taken_literally(self):
        for name in ["-dash", "--help", "a b", "$(id)", "[a]*", "a\\nb", "it's"]:
            self.files.write(name, name)
            self.assertEqual([self.files.read(name), self.files.list(name)[0].path], [name, name])
            self.files.remove(name)
            self.assertFalse(self.files.exists(name))

    @scripted
    def test_calls_have_a_deadline(self):
        for action in (lambda: self.sandbox.call("list_files", timeout=0.3), lambda: self.files.read("any", timeout=0.3)):
            script({"fault": "hang"})
            with self.assertRaisesRegex(Interrupted, "timed out"):
                action()
        script({"fault": "hang"})
        with patch("omnia_sandboxes._commands.SLACK_SECONDS", 0), self.assertRaisesRegex(Interrupted, "timed out"):
            self.command("true", timeout=0.3)

    def test_example(self):
        output = subprocess.check_output([sys.executable], input=(ROOT / "examples/agent/agent.py").read_bytes())
        self.assertEqual(output.decode(), f"{os.uname().sysname}\nAda\nGrace\nstarted\ndone\n")

    @scripted
    def test_only_create_may_make_a_sandbox_and_declare_a_mount(self):
        with Sandbox.create("agent", "s", "py", "ns", instance="a", mount_role="r", mount_id="i", replaces_session="o", delegation="d") as sandbox:
            self.assertIn("entries", sandbox.call("list_files")["structuredContent"])
        url = "/mcp/ns/agent/s/py?instance=a"
        self.assertEqual(sandbox.mcp_url, GATEWAY + url + "&mustExist=true")
        self.assertEqual(sent("url"), [url, url + "&mustExist=true", url])
        self.assertEqual(sent("verb"), ["POST", "POST", "DELETE"])
        for header, value in {"Omnia-Mount-Role": "r", "Omnia-Mount-Id": "i", "Omnia-Replaces-Session": "o", "X-Omnia-Delegation": "d"}.items():
            self.assertEqual(sent(header), [value, None, None])

    @scripted
    def test_connect_needs_an_existing_sandbox(self):
        script({"reason": "SandboxEnded"})
        self.assertRaises(Ended, Sandbox.connect, "agent", "s")
        self.assertEqual(sent("url"), ["/mcp/team/agent/s?mustExist=true"])
        self.assertEqual(Sandbox.connect("agent", "s").mcp_url, GATEWAY + sent("url")[0])

    @scripted
    def test_create_waits_but_not_for_a_limit(self):
        script({"reason": "NotReady"}, {"fault": "close"}, {}, {"reason": "MaxConcurrent"})
        Sandbox.create("agent")
        self.assertRaises(Limit, Sandbox.create, "agent")

    @scripted
    def test_create_times_out_and_releases_only_a_random_session(self):
        for session, verbs in [(None, ["POST", "DELETE"]), ("s", ["POST"])]:
            script({"fault": "hang"})
            self.assertRaisesRegex(NotReady, "Pending: pulling", Sandbox.create, "agent", session, timeout=10)
            self.assertEqual(sent("verb"), verbs)

    @scripted
    def test_failed_release_does_not_hide_an_error(self):
        script({"status": 403})
        with self.assertRaises(KeyError), self.sandbox:
            raise KeyError

    @scripted
    def test_kill_leaves_other_instances_alone(self):
        self.sandbox.kill()
        self.assertEqual(sent("url"), [f"/mcp/team/agent/{self.sandbox.session}?instance=default"])

    def test_commands(self):
        result = self.command("pwd; cat; echo $A >&2; exit 3", cwd="/", envs={"A": "é"}, stdin="in")
        self.assertEqual(result, CommandResult("/\nin", "é\n", 3, False, False))
        self.assertEqual(self.command(["echo", "$A"]).stdout, "$A\n")
        self.assertTrue(self.command("sleep 30", timeout=0.1).timed_out)
        self.assertTrue(self.command("seq 200000", max_output_bytes=1 << 20).truncated)

    def test_the_limit_of_a_class_is_lifted(self):
        self.assertEqual(len(self.command("seq 200000", max_output_bytes=1 << 20).stdout), 1 << 20)

    @scripted
    def test_losses_are_shown(self):
        self.assertIsNone(self.sandbox.last_disruption())
        last = {"reason": "Evicted", "message": "full", "kept": ["/w"], "at": "2026-01-02T03:04:05.000006Z"}
        killed = {"stdout": "", "stderr": "", "exit_code": 137, "timed_out": False, "truncated": False, "out_of_memory": True}
        script(
            {"result": {"_meta": {"sandbox.omnia/disruption": last}}},
            {"result": {"structuredContent": killed, "_meta": {"sandbox.omnia/notice": "gone"}}},
        )
        at = datetime(2026, 1, 2, 3, 4, 5, 6, timezone.utc)
        self.assertEqual(self.sandbox.last_disruption(), Disruption("Evicted", "full", ("/w",), at))
        self.assertEqual(self.command("true"), CommandResult("", "", 137, False, False, True, "gone"))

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

    @scripted
    def test_refusals(self):
        self.assertRaisesRegex(SandboxError, "unknown tool", self.sandbox.call, "missing")
        for case in json.loads((ROOT / "clients/test/refusals.json").read_text()):
            with self.subTest(case):
                script(case["step"])
                with self.assertRaisesRegex(SandboxError, "refused") as raised:
                    self.command("true")
                error = raised.exception
                self.assertEqual((type(error).__name__, error.reason, error.retry_after), (case["error"], case["reason"], case.get("retryAfter")))
                self.assertEqual(sent("verb"), ["POST"])

    @scripted
    def test_only_reads_are_repeated(self):
        for fault in ["close", "end", "cut"]:
            script(*[{"fault": fault}] * 5)
            self.assertRaisesRegex(Interrupted, "may have run", self.command, f"echo once >> {fault}")
            self.assertRaises(Interrupted, self.files.write, "file", "")
            self.assertRaises(Interrupted, self.files.remove, "file")
            self.assertRaises(Interrupted, self.sandbox.call, "list_files")
            self.assertEqual(self.files.read(fault), "once\n")
            self.assertEqual(len(sent("verb")), 6)

    @scripted
    def test_token_is_read_for_every_call_and_goes_through_no_proxy(self):
        with tempfile.NamedTemporaryFile() as file, settings(TOKEN_FILE=file.name), patch.dict(os.environ, http_proxy="http://127.0.0.1:1", no_proxy=""):
            for token in ["one\n", "two\n"]:
                Path(file.name).write_text(token)
                self.command("true")
            self.assertEqual(self.sandbox.mcp_headers(), {"Authorization": "Bearer two"})
        self.assertEqual(sent("Authorization"), ["Bearer one", "Bearer two"])

    @scripted
    def test_namespace_is_the_pods_or_else_the_tokens(self):
        claims = base64.urlsafe_b64encode(b'{"sub": "system:serviceaccount:token:a"}').decode().rstrip("=")
        with patch("omnia_sandboxes._gateway.NAMESPACE_FILE") as file, settings(NAMESPACE=""):
            file.read_text.side_effect = [FileNotFoundError, "pod\n", FileNotFoundError]
            self.assertRaisesRegex(SandboxError, "OMNIA_SANDBOX_NAMESPACE", Sandbox.create, "agent")
            with settings(TOKEN=f"a.{claims}.b"):
                self.assertIn("/mcp/pod/", Sandbox.create("agent").mcp_url)
                self.assertIn("/mcp/token/", Sandbox.create("agent").mcp_url)

    def test_wrong_settings_are_named(self):
        for name, value in [("TOKEN", ""), ("TOKEN_FILE", "missing"), ("GATEWAY", "host:80"), ("GATEWAY", "http://127.0.0.1:1")]:
            with settings(**{name: value}):
                self.assertRaisesRegex(SandboxError, f"OMNIA_SANDBOX_{name}", Sandbox.create, "agent", timeout=1)
        for session in ["", "..", "-"]:
            self.assertRaisesRegex(SandboxError, "must begin", Sandbox.create, "agent", session)
