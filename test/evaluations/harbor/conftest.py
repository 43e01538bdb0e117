"""These tests need real pods: make test-evaluations sets their variables."""

import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support import Job, eventually, sandboxes

# Harbor reports its use, and litellm downloads a price list when it is imported.
os.environ["HARBOR_TELEMETRY"] = "off"
os.environ["LITELLM_LOCAL_MODEL_COST_MAP"] = "True"


@pytest.fixture
def start_job(tmp_path: Path) -> Iterator[Callable[..., Job]]:
    """Starts harbor run. Afterwards it checks that the job has left no sandbox."""
    jobs: list[Job] = []

    def start(tasks: Path, *arguments: str, **variables: str) -> Job:
        jobs.append(Job(tmp_path, tasks, arguments, variables))
        return jobs[-1]

    yield start
    for job in jobs:
        job.process.terminate()
        job.wait()
        eventually("no sandbox is left", lambda name=job.name: not sandboxes(job=name))


@pytest.fixture
def tasks(tmp_path: Path) -> Path:
    """A folder for the tasks that a test writes."""
    return tmp_path / "tasks"
