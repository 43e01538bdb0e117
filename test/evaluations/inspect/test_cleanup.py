"""However the program inspect ends, no sandbox stays unless its user asks for that."""

import os
import signal
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from omnia_sandboxes import Sandbox
from support import TASKS, busy_sandbox, connect, only_log, sandboxes, wait_until_nothing_is_left

EVAL = ("eval", f"{TASKS}@sums", "--sandbox=omnia")
HELD = (*EVAL, "-T", "count=2", "-T", "held_in_command=1,2")


def test_ctrl_c_ends_the_sandboxes(inspect) -> None:
    process = inspect(*HELD)
    busy_sandbox("1")
    process.send_signal(signal.SIGINT)
    process.wait(300)
    assert sandboxes() == []
    assert only_log().status == "cancelled"
    wait_until_nothing_is_left()


def test_after_a_kill_the_sandboxes_expire(inspect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OMNIA_SANDBOX_LEASE_SECONDS", "10")
    process = inspect(*HELD)
    busy_sandbox("1")
    process.kill()
    wait_until_nothing_is_left()


def test_kept_sandboxes_stay_until_they_are_cleaned_up(inspect, monkeypatch: pytest.MonkeyPatch) -> None:
    compose = Path("compose.yaml").resolve()
    compose.write_text(f"services: {{default: {{image: '{os.environ['TEST_IMAGE_APP']}'}}}}")
    with monkeypatch.context() as laptop:  # Without a token, the provider uses the kubeconfig.
        laptop.delenv("OMNIA_SANDBOX_TOKEN")
        laptop.delenv("OMNIA_SANDBOX_GATEWAY")
        assert inspect(*EVAL, "-T", "count=1", "-T", f"compose={compose}", "--no-sandbox-cleanup").wait(300) == 0
    [kept] = sandboxes()
    assert kept.end_at > datetime.now(UTC) + timedelta(hours=23)
    assert connect(kept).files.read("/app/answer") == "3\n"
    assert f"inspect sandbox cleanup omnia {kept.metadata['run']}" in Path("output").read_text()

    colleagues = {"harness": "inspect", "run": "other", "owner": "colleague@example.com"}
    Sandbox.create(os.environ["OMNIA_SANDBOX_RUNTIME"], metadata=colleagues, end_after=300)
    assert inspect("sandbox", "cleanup", "omnia").wait(300) == 0
    assert [info.metadata for info in sandboxes()] == [colleagues]
    assert inspect("sandbox", "cleanup", "omnia", "other").wait(300) == 0
    wait_until_nothing_is_left()
