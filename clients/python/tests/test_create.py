"""What create, users and boot IDs do when the other side is busy or replaced, against a scripted server."""

import asyncio
import base64
import json
import math
import os
import tempfile
import threading
import unittest
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from unittest.mock import patch

from omnia_sandboxes import (
    AsyncSandbox,
    Client,
    Ended,
    Forbidden,
    ImageNotFound,
    Interrupted,
    Limit,
    Lost,
    NotReady,
    Sandbox,
    SandboxError,
)

from .test_peers import frame

CHOICES = {"image": "registry.example.com/a:1", "cpu": 1.5, "memory": 2048, "disk": "0.5Gi", "network": False}
CONFIRMED = {"image": "registry.example.com/a:1", "cpu": "1500m", "memory": "2Gi", "disk": "512Mi", "noNetwork": True}
HANG_UP, HANG = "hang up", "hang"
NO_ROUTE = (404, b"not found", {})


def ok(**body):
    return 200, json.dumps(body).encode(), {"Content-Type": "application/json"}


def refusal(status, reason, message="refused"):
    return status, json.dumps({"code": status, "message": message}).encode(), {"Omnia-Reason": reason}


def events(*messages, last=None):
    return 200, b"".join(frame({"event": message}) for message in messages) + frame(last or {}, 2), {}


START, END = {"start": {"pid": 2}}, {"end": {"exitCode": 0}}


class Server(ThreadingHTTPServer):
    request_queue_size = 32

    def finish_request(self, *args):
        with suppress(ConnectionError):  # The client has cancelled its call.
            super().finish_request(*args)


class Scripted(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer_for(self, body):
        self.server.requests.append((self.path, body))
        self.server.headers.append(self.headers)
        return self.server.answers.pop(0) if self.server.answers else ok(result={})

    def do_POST(self):
        answer = self.answer_for(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        if answer == HANG:
            self.server.hanging.set()
            self.rfile.read(1)
        elif answer != HANG_UP:
            status, body, headers = answer
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_DELETE = do_POST


class CreateTest(unittest.TestCase):
    def setUp(self):
        self.server = Server(("127.0.0.1", 0), Scripted)
        self.server.hanging = threading.Event()
        self.script()
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.client = Client(f"http://127.0.0.1:{self.server.server_port}", token="secret", namespace="team")

    def script(self, *answers):
        self.server.answers = list(answers)
        self.server.requests = []
        self.server.headers = []

    def create(self, *answers, **options):
        self.script(*answers)
        return Sandbox.create("agent", client=self.client, **options)

    def routes(self):
        return [path.split("/team/")[0].split("?")[0] for path, _ in self.server.requests]

    def body(self, index):
        return json.loads(self.server.requests[index][1])

    def test_a_wrong_group_is_named_before_any_request(self):
        for named, members in {
            "members is": {f"m{number}": {} for number in range(17)},
            "member 'db' is": {"db": "postgres"},
            "imgae": {"db": {"imgae": "a"}},
            "networks is": {"db": {"networks": "back"}},
            "cpu is": {"db": {"cpu": 0}},
        }.items():
            self.assertRaisesRegex(SandboxError, named, Sandbox.create_group, "agent", members, client=self.client)
        self.assertEqual(self.routes(), [])

    def test_a_group_that_the_server_does_not_confirm_is_ended(self):
        with self.assertRaisesRegex(SandboxError, "did not confirm group"):
            Sandbox.create_group("agent", {"db": {}}, client=self.client)
        self.assertEqual(self.routes(), ["/api/acquire", "/api/end", "/api/end"])

    def test_a_wrong_option_is_named_before_any_request(self):
        wrong = {
            "image": ["", "a b", 1],
            "cpu": [0, -1, "two", "0.1m", True, math.nan, math.inf],
            "network": ["none", None],
            "memory": [0, "2GB", "512", "512m", " 1Gi", "1e999999999"],
            "disk": ["-1Gi", 0.5, b"1Gi"],
            "fail_on_loss": ["yes"],
            "on_progress": ["print"],
            "hosts": ["example.com", "", [1], False],
        }
        for option, values in wrong.items():
            for value in values:
                with self.subTest(option=option, value=value):
                    self.assertRaisesRegex(SandboxError, f"^{option} is .*: give", self.create, **{option: value})
                    self.assertEqual(self.routes(), [])

    def test_a_quantity_may_be_confirmed_in_another_form(self):
        sandbox = self.create(ok(settings=CONFIRMED), **CHOICES)
        sent = self.body(0)["settings"]
        self.assertEqual({name: sent[name] for name in CONFIRMED}, {**CONFIRMED, "memory": "2048Mi", "disk": "0.5Gi"})
        self.assertTrue(sandbox.mcp_url.endswith("?mustExist=true"))

    def test_a_setting_that_is_not_confirmed_fails_and_ends_the_sandbox(self):
        for option, name in zip(CHOICES, CONFIRMED, strict=True):
            for other in (None, "1Gi"):
                with self.subTest(option=option, other=other):
                    with self.assertRaisesRegex(SandboxError, f"did not confirm {option}"):
                        self.create(ok(settings={**CONFIRMED, name: other}), **CHOICES)
                    self.assertEqual(self.routes(), ["/api/acquire", "/api/end"])

    def test_an_empty_list_of_hosts_is_sent_and_must_be_confirmed(self):
        self.assertRaisesRegex(SandboxError, "did not confirm hosts", self.create, ok(), hosts=[])
        self.create(ok(settings={"hosts": {}}), hosts=[])
        self.assertEqual(self.body(0)["settings"]["hosts"], {"allow": []})

    def test_after_set_hosts_no_call_goes_to_a_later_sandbox_with_other_hosts(self):
        sandbox = self.create()
        self.script(ok(claimUID="a"), ok(claimUID="a"))
        sandbox.set_hosts(None)
        sandbox.set_hosts([])
        self.assertEqual([self.body(0), self.body(1)], [{"allow": ["*"]}, {"allow": []}])
        self.assertTrue(sandbox.mcp_url.endswith("?mustExist=true"))
        wider = {"hosts": {"allow": ["example.com"]}}
        for settings in (None, wider):
            self.script(ok(token="t", claimUID="b", settings=settings))
            self.assertRaisesRegex(Ended, "other hosts", sandbox.commands.run, "true")
        self.script(ok(token="t", claimUID="a", settings=wider), events(START, END))
        self.assertEqual(sandbox.commands.run("true").exit_code, 0, "somebody else may change the list")

    def test_the_sandbox_of_a_named_session_is_never_ended(self):
        self.assertRaisesRegex(SandboxError, "did not confirm network", self.create, ok(), session="s", network=False)
        self.assertEqual(self.routes(), ["/api/acquire"])

    def test_only_create_may_make_a_sandbox_and_declare_a_mount(self):
        mount = {"mount_role": "r", "mount_id": "i", "replaces_session": "o", "delegation": "d"}
        sandbox = self.create(session="s", sandbox="py", instance="a", **mount)
        sandbox.call("tool")
        route = "/team/agent/s/py?instance=a"
        paths = [path for path, _ in self.server.requests]
        self.assertEqual(paths, [f"/api/acquire{route}", f"/mcp{route}", f"/mcp{route}&mustExist=true"])
        names = "Omnia-Mount-Role", "Omnia-Mount-Id", "Omnia-Replaces-Session", "X-Omnia-Delegation"
        for name, value in zip(names, mount.values(), strict=True):
            self.assertEqual([headers[name] for headers in self.server.headers], [value, value, None])

    def test_the_namespace_is_the_pods_or_else_the_tokens(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "namespace")
        self.enterContext(patch("omnia_sandboxes._gateway.NAMESPACE_FILE", file))
        self.enterContext(patch.dict(os.environ, OMNIA_SANDBOX_NAMESPACE=""))
        self.client = Client(self.client._url, token="opaque")
        self.assertRaisesRegex(SandboxError, "OMNIA_SANDBOX_NAMESPACE", self.create)
        claims = base64.urlsafe_b64encode(b'{"sub": "system:serviceaccount:token:a"}').decode().rstrip("=")
        self.client = Client(self.client._url, token=f"a.{claims}.b")
        self.assertIn("/mcp/token/", self.create().mcp_url)
        file.write_text("pod\n")
        self.assertIn("/mcp/pod/", self.create().mcp_url)

    def test_kill_leaves_other_instances_alone(self):
        self.create(session="s").kill()
        self.assertEqual(self.server.requests[-1][0], "/mcp/team/agent/s?instance=default")

    def test_fail_on_loss_needs_a_boot_id(self):
        with self.assertRaisesRegex(SandboxError, "lacks the header Omnia-Boot-Id"):
            self.create(ok(), ok(result={}), ok(token="t"), ok(), fail_on_loss=True)
        self.assertEqual(self.routes()[-2:], ["/health", "/api/end"])

    def test_with_fail_on_loss_a_broken_command_is_never_the_tools_error(self):
        gone = events(START, last={"error": {"code": "not_found", "message": "gone"}})
        booted = 204, b"", {"Omnia-Boot-Id": "first"}
        for kind, health in [(Lost, (410, b"", {})), (Ended, refusal(502, "SandboxEnded")), (Interrupted, HANG_UP)]:
            sandbox = self.create(ok(), ok(result={}), ok(token="t"), booted, fail_on_loss=True)
            self.script(gone, health)
            self.assertRaises(kind, sandbox.commands.run, "true")
            self.assertEqual([path for path, _ in self.server.requests][1:], ["/health?bootID=first"])

    def test_it_waits_through_a_full_queue_and_the_death_of_a_gateway(self):
        heard = []
        answers = refusal(429, "MaxWaiting", "full"), HANG_UP, refusal(503, "NotReady", "pulling; call again"), ok()
        self.create(*answers, metadata={"a": "b"}, timeout=math.inf, on_progress=heard.append)
        self.assertEqual([heard[0], heard[2]], ["full", "pulling"])
        self.assertEqual([self.body(i)["waitSeconds"] for i in range(4)], [2, 10, 10, 10])
        self.assertEqual(len({path for path, _ in self.server.requests}), 1)

    def test_a_timeout_says_what_the_sandbox_waited_for(self):
        for kind, answer in [(Limit, refusal(429, "MaxWaiting", "why")), (NotReady, refusal(503, "NotReady", "why"))]:
            self.assertRaisesRegex(kind, "1 seconds: why", self.create, answer, HANG, timeout=1, session="s")

    def test_refusals_have_their_types(self):
        kinds = {
            "ImageNotFound": ImageNotFound,
            "SettingNotPermitted": Forbidden,
            "FullRootNotAllowed": Forbidden,
            "MaxConcurrent": Limit,
        }
        for reason, kind in kinds.items():
            with self.assertRaises(kind) as raised:
                self.create(refusal(403, reason), **CHOICES)
            self.assertEqual(raised.exception.reason, reason)

    def test_a_cancelled_create_ends_its_sandbox(self):
        async def main():
            creating = asyncio.create_task(AsyncSandbox.create("agent", client=self.client))
            await asyncio.to_thread(self.server.hanging.wait)
            creating.cancel()
            await creating

        self.script(HANG)
        self.assertRaises(asyncio.CancelledError, asyncio.run, main())
        self.assertEqual(self.routes(), ["/api/acquire", "/api/end", "/api/end"])

    def test_a_sandbox_without_the_settings_is_not_used(self):
        sandbox = self.create(ok(settings=CONFIRMED), **CHOICES)
        for action in (lambda: sandbox.commands.run("true"), lambda: sandbox.call("tool")):
            self.script(ok(token="t"))
            self.assertRaisesRegex(Ended, "no longer has the image", action)
            self.assertEqual(self.routes(), ["/api/acquire"])

    def test_a_user_is_sent_only_if_it_is_confirmed(self):
        for info in ({"fullRoot": True}, {"user": "app"}):
            sandbox = self.create()
            self.script(ok(token="t", info=info), events(START, END), events(START, END))
            sandbox.commands.run("true", user="app")
            sandbox.commands.run("true")
            self.assertEqual([path.partition("?")[2] for path, _ in self.server.requests[1:]], ["username=app", ""])
        for answer in (ok(token="t", info={"user": "other"}), ok(token="t")):
            for action in (lambda s: s.commands.run("true", user="app"), lambda s: s.files.read("a", user="app")):
                sandbox = self.create()
                self.script(answer)
                with self.assertRaisesRegex(SandboxError, "class with fullRoot") as raised:
                    action(sandbox)
                self.assertEqual((raised.exception.reason, self.routes()), ("UserUnsupported", ["/api/acquire"]))

    def test_without_a_tool_server_only_the_images_own_tools_work(self):
        sandbox = self.create()
        self.script(refusal(422, "NoToolServer"))
        with self.assertRaises(SandboxError) as raised:
            sandbox.commands.run("true")
        sandbox.call("tool")
        self.assertEqual((raised.exception.reason, self.routes()), ("NoToolServer", ["/api/acquire", "/mcp"]))

    def test_a_gap_in_the_output_is_an_error_unless_only_a_short_end_is_kept(self):
        answers = ok(token="t"), events(START), ok(state="Running"), events({"start": {"pid": 2, "missed": 7}}, END)
        sandbox = self.create()
        self.script(*answers)
        self.assertRaisesRegex(
            Interrupted, "7 bytes", sandbox.commands.run, "yes", timeout=0, max_output_bytes=10 << 20
        )
        self.script(*answers[1:])
        self.assertRaisesRegex(Interrupted, "7 bytes", sandbox.commands.run, "yes", timeout=0)
        self.script(*answers[1:])
        self.assertTrue(sandbox.commands.run("yes", timeout=0, max_output_bytes=1 << 20).truncated)

    def test_a_sandbox_that_is_ending_interrupts_a_command(self):
        sandbox = self.create()
        self.script(ok(token="t"), events(last={"error": {"code": "unavailable", "message": "ending"}}))
        self.assertRaises(Interrupted, sandbox.commands.run, "true")

    def test_kill_all_needs_metadata_and_goes_on_after_an_error(self):
        for metadata in ({}, None, "run=1"):
            self.assertRaisesRegex(SandboxError, "^metadata is", Sandbox.kill_all, "agent", metadata=metadata)
        item = {"handle": "a/b", "claimName": "c", "state": "Running", "createdAt": "2026-01-02T03:04:05.000006Z"}
        self.script(ok(items=[{**item, "sessionID": f"s{i}"} for i in range(20)]), refusal(403, "Forbidden"))
        self.assertRaises(Forbidden, Sandbox.kill_all, "agent", metadata={"run": "1"}, client=self.client)
        ended = {path for path, _ in self.server.requests[1:]}
        self.assertEqual(ended, {f"/api/end/team/agent/s{i}/a?instance=b" for i in range(20)})
