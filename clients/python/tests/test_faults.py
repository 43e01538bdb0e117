"""Refusals and broken connections that the real gateway cannot produce on request, against a scripted server."""

import json
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

from omnia_sandboxes import CommandResult, Interrupted, NotReady, SandboxError

from .test_create import HANG, HANG_UP, START, events, ok, refusal
from .test_peers import frame
from .test_snapshots import Case

REFUSALS = json.loads((Path(__file__).parents[2] / "test/refusals.json").read_text())


def answer_for(step: dict[str, Any], action: str) -> tuple[int, bytes, dict[str, str]]:
    if "status" in step:
        return step["status"], step["body"].encode(), step.get("headers", {})
    if action == "acquire":
        return refusal(400, step["reason"])
    meta = {"sandbox.omnia/reason": step["reason"]}
    return ok(result={"isError": True, "content": [{"type": "text", "text": "refused"}], "_meta": meta})


class Faults(Case):
    def test_a_refusal_has_its_type_and_is_not_repeated(self) -> None:
        calls = {"mcp": partial(self.source.call, "tool"), "acquire": partial(self.source.commands.run, "true")}
        for case in REFUSALS:
            for action, call in calls.items():
                if action == "acquire" and case["reason"] == "NotFound":
                    continue  # A missing route of the API has the reason Unsupported.
                with self.subTest(case, action=action):
                    self.script(**{action: [answer_for(case["step"], action)]})
                    with self.assertRaisesRegex(SandboxError, "refused") as raised:
                        call()
                    error = raised.exception
                    self.assertEqual(
                        (type(error).__name__, error.reason, error.retry_after),
                        (case["error"], case["reason"], case.get("retryAfter")),
                    )
                    self.assertEqual(self.actions(), [action])

    def test_only_reads_are_repeated(self) -> None:
        files = self.source.files
        cut_stream = 200, frame({"event": START}) + b"\0\0", {}
        for action, answer, call in [
            ("process.Process", HANG_UP, partial(self.source.commands.run, "true")),
            ("process.Process", events(START), partial(self.source.commands.run, "true")),
            ("process.Process", cut_stream, partial(self.source.commands.run, "true")),
            ("files", HANG_UP, partial(files.write, "file", "")),
            ("filesystem.Filesystem", HANG_UP, partial(files.remove, "file")),
            ("mcp", HANG_UP, partial(self.source.call, "tool")),
        ]:
            with self.subTest(action=action, answer=answer):
                self.script(**{action: [answer]})
                self.assertRaisesRegex(Interrupted, "may have run", call)
                self.assertEqual(self.actions().count(action), 1)
        self.script(files=[HANG_UP, (200, b"content", {})])
        self.assertEqual(files.read("file"), "content")

    def test_reads_and_commands_have_a_deadline(self) -> None:
        self.script(**{"files": [HANG], "process.Process": [HANG]})
        self.assertRaisesRegex(Interrupted, "timed out", self.source.files.read, "file", timeout=0.3)
        with patch("omnia_sandboxes._commands.SLACK_SECONDS", 0):
            self.assertRaisesRegex(Interrupted, "timed out", self.source.commands.run, "true", timeout=0.3)

    def test_a_file_of_unknown_size_is_read_only_up_to_max_bytes(self) -> None:
        self.script(files=[(200, b"123456", {})])
        self.assertRaisesRegex(SandboxError, "more than 5 bytes", self.source.files.read, "file", max_bytes=5)

    def test_a_result_reports_the_memory_limit(self) -> None:
        killed = {"end": {"exitCode": 137, "outOfMemory": True, "notice": "Killed."}}
        self.script(**{"process.Process": [events(START, killed)]})
        self.assertEqual(self.source.commands.run("true"), CommandResult("", "", 137, False, False, True, "Killed."))

    def test_a_create_that_times_out_ends_only_a_random_session(self) -> None:
        for session, ends in [(None, 2), ("named", 0)]:
            self.script(acquire=[HANG])
            self.assertRaises(NotReady, self.create, session=session, timeout=0.3)
            self.assertEqual(self.actions().count("end"), ends)

    def test_a_failed_release_does_not_hide_the_error_of_a_block(self) -> None:
        self.script(mcp=[(403, b"refused", {})])
        with self.assertRaises(KeyError), self.source:
            raise KeyError
        self.assertEqual(self.actions(), ["info", "mcp"])
