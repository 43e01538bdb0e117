"""Runs Harbor's own command, and watches its sandboxes."""

import json
import os
import subprocess
import sys
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from omnia_sandboxes import Sandbox, SandboxInfo

RUNTIME = os.environ["OMNIA_SANDBOX_RUNTIME"]
IMAGE = os.environ["TEST_IMAGE_APP"]
PATIENCE_SECONDS = 300
PLUGIN = ("--plugin", "omnia")
# A task's script waits here until the test lets it go on.
GATE = "touch /tmp/waiting; until [ -e /tmp/go ]; do sleep 0.1; done"
REWARD = "echo 1 >/logs/verifier/reward.txt"


def eventually[T](what: str, look: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := look()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.3)
    return found


def kubectl(*arguments: str, namespace: str = os.environ["OMNIA_SANDBOX_NAMESPACE"]) -> str:
    command = ["kubectl", "--namespace", namespace, *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=PATIENCE_SECONDS).stdout


def sandboxes(state: str | None = None, **metadata: str) -> list[SandboxInfo]:
    return Sandbox.list(RUNTIME, metadata={"harness": "harbor", **metadata}, state=state)


def delete_pod(sandbox: Sandbox) -> None:
    address = sandbox.commands.run("hostname -i").stdout.split()[0]
    assert "deleted" in kubectl("delete", "pod", "--wait=false", f"--field-selector=status.podIP={address}")


def write_task(
    folder: Path,
    config: str = "",
    *,
    image: str | None = IMAGE,
    solution: str = "",
    test: str = REWARD,
    environment: Mapping[str, str] | None = None,
) -> None:
    """Writes a task. config continues the table [environment], and environment has the files of that folder."""
    files = {
        "task.toml": "[environment]\n" + (f'docker_image = "{image}"\n' if image else "") + config,
        "instruction.md": "Do what the solution does.\n",
        "solution/solve.sh": f"#!/bin/bash\n{solution}\n",
        "tests/test.sh": f"#!/bin/bash\n{test}\n",
        **{f"environment/{name}": text for name, text in (environment or {}).items()},
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


class Job:
    """One harbor run."""

    def __init__(self, home: Path, tasks: Path, arguments: Sequence[str], variables: Mapping[str, str]) -> None:
        self.name = uuid.uuid4().hex[:8]
        self.folder = home / "jobs" / self.name
        self._output = home / f"{self.name}.txt"
        command = [
            str(Path(sys.executable).with_name("harbor")),
            "run",
            "--env",
            "omnia_sandboxes.harbor:OmniaEnvironment",
            "--path",
            str(tasks),
            "--job-name",
            self.name,
            "--n-concurrent",
            "6",
            "--yes",
            *arguments,
        ]
        environment = {**os.environ, "HOME": str(home), "COLUMNS": "400", **variables}
        with self._output.open("w") as output:
            self.process = subprocess.Popen(
                command,
                cwd=home,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    @property
    def output(self) -> str:
        return self._output.read_text()

    def wait(self) -> int:
        return self.process.wait(PATIENCE_SECONDS)

    def logs(self, pattern: str) -> str:
        return "\n".join(f"{path}:\n{path.read_text()}" for path in self.folder.glob(pattern))

    def results(self) -> dict[str, Any]:
        """Returns the trials' results by task, once the job has ended."""
        assert self.wait() == 0, self.output
        print(self.logs("*/*.txt"), self.logs("*/*/*.txt"))  # pytest shows it if the test fails.
        trials = [json.loads(path.read_text()) for path in self.folder.glob("*/result.json")]
        return {trial["task_name"]: trial for trial in trials}

    def outcomes(self) -> dict[str, tuple[float | None, str | None]]:
        """Returns each task's reward and type of error."""
        return {
            task: (
                trial["verifier_result"] and trial["verifier_result"]["rewards"]["reward"],
                trial["exception_info"] and trial["exception_info"]["exception_type"],
            )
            for task, trial in self.results().items()
        }

    def at_gate(self, task: str, after: Sandbox | None = None) -> Sandbox:
        """Returns the task's sandbox once it waits at GATE. after is that of an earlier attempt."""

        def look() -> Sandbox | None:
            assert self.process.poll() is None, self.output
            for info in sandboxes("running", job=self.name, task=task):
                if after and info.session == after.session:
                    continue
                sandbox = Sandbox.connect(RUNTIME, info.session)
                if sandbox.files.exists("/tmp/waiting"):
                    return sandbox
            return None

        return eventually(f"{task} is at its gate", look)


def open_gate(sandbox: Sandbox) -> None:
    sandbox.files.write("/tmp/go", "")
