"""Whole evaluations in this process: Inspect's own tools, and faults that a task could hide."""

import os
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import anyio
import pytest
from inspect_ai import Task, eval
from inspect_ai.dataset import Sample
from inspect_ai.log import EvalLog
from inspect_ai.scorer import CORRECT, Scorer, includes
from inspect_ai.solver import TaskState, solver
from inspect_ai.tool import text_editor
from inspect_ai.util import SandboxEnvironmentSpec, sandbox, time_limit
from omnia_sandboxes import SandboxError
from omnia_sandboxes.inspect_ai import OmniaConfig, OmniaSandboxEnvironment
from support import delete_pod, wait_until_nothing_is_left
from tasks import answer_file


def evaluate(
    act: Callable[[], Awaitable[object]],
    sample: Sample | None = None,
    scorer: Scorer | None = None,
    **options: Any,
) -> EvalLog:
    """Runs one sample, which by default is right if the file answer holds 42."""

    @solver
    def acting():
        async def solve(state: TaskState, generate: object) -> TaskState:
            await act()
            return state

        return solve

    samples = [sample or Sample("input", target="42")]
    task = Task(samples, solver=acting(), scorer=scorer or answer_file(), sandbox="omnia")
    [log] = eval(task, model="mockllm/model", **options)
    return log


async def answer() -> None:
    await sandbox().write_file("answer", "42")


def score_of(log: EvalLog) -> object:
    assert log.status == "success", log.error
    return log.samples[0].scores["answer_file"].value


def test_a_samples_files_and_setup_and_the_tools_that_inspect_injects() -> None:
    async def act() -> None:
        await text_editor()(command="str_replace", path="/tmp/answer", old_str="1", new_str="2")
        assert (await sandbox().exec_remote(["whoami"], stream=False)).stdout == "agent\n"

    config = OmniaConfig(image=os.environ["TEST_IMAGE_APP"], user="agent", working_dir="/tmp")
    own = SandboxEnvironmentSpec("omnia", config)
    sample = Sample("input", target="42", sandbox=own, files={"given": "41"}, setup="cp given answer")
    assert score_of(evaluate(act, sample)) == CORRECT


def test_a_fault_that_the_task_catches_is_still_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    """The solver and the scorer both catch everything, and would score the first attempt as wrong."""
    attempts = []
    read_file = OmniaSandboxEnvironment.read_file

    async def act() -> None:
        attempts.append(sandbox().as_type(OmniaSandboxEnvironment).sandbox.session)
        with suppress(SandboxError):
            if len(attempts) == 1:
                delete_pod(attempts[0])
                await sandbox().exec(["sleep", "600"])
            await answer()

    async def careless_read(*arguments: Any) -> str | bytes:
        with suppress(SandboxError):
            return await read_file(*arguments)
        return "nothing"

    monkeypatch.setattr(OmniaSandboxEnvironment, "read_file", careless_read)
    log = evaluate(act, retry_on_error=1)
    assert score_of(log) == CORRECT
    assert len(log.samples[0].error_retries) == 1

    attempts.clear()
    log = evaluate(act, fail_on_error=False)
    assert log.samples[0].error
    assert [score.scored_samples for score in log.results.scores] == [0]


def test_a_time_limit_does_not_hide_a_lost_sandbox(monkeypatch: pytest.MonkeyPatch) -> None:
    """A call to a node that has died hangs, which a deleted pod does not reproduce. The scorer reads no file."""
    attempts = []

    async def act() -> None:
        package = sandbox().as_type(OmniaSandboxEnvironment).sandbox
        attempts.append(package.session)
        if len(attempts) == 1:
            await package.kill(now=True)
            monkeypatch.setattr(package.commands, "run", lambda *_, **__: anyio.sleep_forever())
            with time_limit(1):
                await sandbox().exec(["true"])

    log = evaluate(act, scorer=includes(), retry_on_error=1)
    assert [error.message.split("(")[0] for error in log.samples[0].error_retries] == ["Ended"]
    assert len(attempts) == 2


def test_a_missing_image_is_an_error_and_not_a_score() -> None:
    image = os.environ["TEST_IMAGE_MISSING"]
    log = evaluate(answer, Sample("input", sandbox=SandboxEnvironmentSpec("omnia", OmniaConfig(image=image))))
    assert log.status == "error"
    assert log.error.message.startswith("ImageNotFound(")
    assert image in log.error.message
    assert not log.samples[0].scores
    wait_until_nothing_is_left()


@pytest.mark.parametrize(
    ("variable", "value", "named"),
    [
        ("OMNIA_SANDBOX_RUNTIME", "", "set OMNIA_SANDBOX_RUNTIME"),
        ("OMNIA_SANDBOX_RUNTIME", "absent", "absent"),
        ("OMNIA_SANDBOX_LEASE_SECONDS", "soon", "OMNIA_SANDBOX_LEASE_SECONDS is 'soon'"),
    ],
)
def test_a_wrong_setting_is_refused(monkeypatch: pytest.MonkeyPatch, variable: str, value: str, named: str) -> None:
    monkeypatch.setenv(variable, value)
    log = evaluate(answer)
    assert named in log.error.message
    assert not log.samples


def test_the_lease_is_renewed_while_the_event_loop_is_blocked(monkeypatch: pytest.MonkeyPatch) -> None:
    async def act() -> None:
        await answer()
        end = (await sandbox().as_type(OmniaSandboxEnvironment).sandbox.get_info()).end_at
        time.sleep(end.timestamp() + 3 - time.time())  # This is the block that is tested.

    monkeypatch.setenv("OMNIA_SANDBOX_LEASE_SECONDS", "10")
    assert score_of(evaluate(act)) == CORRECT
