"""Looks at the installation, and disturbs it."""

import json
import os
import subprocess
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from inspect_ai.log import EvalLog, read_eval_log
from inspect_ai.scorer import CORRECT, INCORRECT
from inspect_ai.util import SandboxEnvironment
from omnia_sandboxes import Sandbox, SandboxInfo
from omnia_sandboxes.inspect_ai import OmniaSandboxEnvironment

TASKS = Path(__file__).with_name("tasks.py")


def wait_for[T](what: str, probe: Callable[[], T], seconds: float = 300) -> T:
    deadline = time.monotonic() + seconds
    while not (found := probe()):
        assert time.monotonic() < deadline, f"gave up waiting for {what}"
        time.sleep(0.5)
    return found


def kubectl(*arguments: str, namespace: str | None = None) -> str:
    command = ["kubectl", "--namespace", namespace or os.environ["OMNIA_SANDBOX_NAMESPACE"], *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def objects(kind: str, *options: str, namespace: str | None = None) -> list[Any]:
    return list(json.loads(kubectl("get", kind, "--output=json", *options, namespace=namespace))["items"])


def sandboxes(state: str | None = None, **metadata: str) -> list[SandboxInfo]:
    return Sandbox.list(os.environ["OMNIA_SANDBOX_RUNTIME"], metadata={"harness": "inspect", **metadata}, state=state)


def connect(info: SandboxInfo) -> Sandbox:
    return Sandbox.connect(os.environ["OMNIA_SANDBOX_RUNTIME"], info.session)


def busy_sandbox(sample: str) -> SandboxInfo:
    """Waits until a sample's command has made the file /tmp/busy."""

    def find() -> SandboxInfo | None:
        running = sandboxes("running", sample=sample)
        return running[0] if running and connect(running[0]).files.exists("/tmp/busy") else None

    found = wait_for(f"sample {sample} to be busy", find, 900)
    assert found
    return found


def pods_of(session: str) -> list[Any]:
    [claim] = objects("sandboxclaims", f"--selector=omnia.altairalabs.ai/sandbox-session={session}")
    return objects("pods", f"--selector=sandbox.omnia/uid={claim['status'].get('sandboxUID', '')}")


def delete_pod(session: str) -> str:
    """Returns the UID of the pod that it has deleted."""
    [pod] = pods_of(session)
    kubectl("delete", "pod", pod["metadata"]["name"], "--wait=false")
    return str(pod["metadata"]["uid"])


def wait_until_nothing_is_left() -> None:
    """Asks the cluster, because a search leaves out claims that have failed or are ending."""
    wait_for("all claims and sandboxes to go", lambda: not objects("sandboxclaims,sandboxes.sandbox.omnia"))
    selector = "--selector=sandbox.omnia/uid,!sandbox.omnia/egress-proxy"
    wait_for("their pods to go", lambda: not objects("pods", selector))


def only_log() -> EvalLog:
    [file] = Path(os.environ["INSPECT_LOG_DIR"]).glob("*.eval")
    return read_eval_log(str(file))


def assert_sums_are_scored(log: EvalLog, count: int) -> None:
    assert log.status == "success"
    samples = {sample.id: sample for sample in log.samples}
    answers = {n: "none" if n % 7 == 0 else str(3 * n + (n % 5 == 0)) for n in range(1, count + 1)}
    expected = {n: (answer, CORRECT if answer == str(3 * n) else INCORRECT) for n, answer in answers.items()}
    scores = {n: sample.scores["answer_file"] for n, sample in samples.items()}
    assert {n: (score.answer, score.value) for n, score in scores.items()} == expected
    assert [n for n, sample in samples.items() if sample.error] == []
    tool_results = [message for sample in log.samples for message in sample.messages if message.role == "tool"]
    assert [result.error for result in tool_results if result.error] == []


@asynccontextmanager
async def started(config: Any, **metadata: str) -> AsyncIterator[SandboxEnvironment]:
    """Calls the provider as Inspect does for one sample."""
    provider = OmniaSandboxEnvironment
    await provider.task_init("test", config)
    try:
        environments = await provider.sample_init("test", config, metadata)
        yield next(iter(environments.values()))
    finally:
        await provider.task_cleanup("test", config, True)


async def reaches_mirror(environment: SandboxEnvironment) -> bool:
    url = os.environ["TEST_MIRROR_URL"] + "/Packages"
    return (await environment.exec(["curl", "--fail", "--max-time", "5", "--output", "/dev/null", url])).success
