"""Tasks with a Dockerfile, in a class with snapshots."""

import os
import signal
from pathlib import Path

import pytest
from inspect_ai import Task, eval
from inspect_ai.dataset import Sample
from inspect_ai.solver import solver
from inspect_ai.util import sandbox
from omnia_sandboxes import BuildFailed
from support import TASKS, objects, reaches_mirror, sandboxes, started, wait_for, wait_until_nothing_is_left

FROM = f"FROM {os.environ['TEST_IMAGE_APP']}\n"


def test_a_dockerfile_is_built_once_for_all_samples_and_evaluations() -> None:
    Path("data.txt").write_text("text")
    fetch = f"RUN curl --fail --output /Packages {os.environ['TEST_MIRROR_URL']}/Packages\n"
    unique = "RUN cat /proc/sys/kernel/random/uuid >unique\n"
    Path("Dockerfile").write_text(f"{FROM}WORKDIR /task\nCOPY data.txt .\n{fetch}{unique}USER agent")
    seen = []

    @solver
    def look():
        async def solve(state, generate):
            result = await sandbox().exec(["sh", "-c", "id -un; cat unique data.txt"])
            seen.append((result.stdout, await reaches_mirror(sandbox())))
            return state

        return solve

    for count in (4, 1):
        task = Task([Sample("input") for _ in range(count)], solver=look(), sandbox="docker")
        [log] = eval(task, model="mockllm/model", sandbox="omnia")
        assert log.status == "success", log.error

    assert seen == seen[:1] * 5
    printed, has_network = seen[0]
    assert (printed.split()[0], printed.split()[2], has_network) == ("agent", "text", False)
    assert sorted(build["status"]["reason"] for build in objects("sandboxbuilds")) == ["Built", "Cached"]


@pytest.mark.anyio
async def test_a_compose_file_gives_arguments_and_the_command() -> None:
    Path("app").mkdir()
    Path("app/Other").write_text(FROM + 'ARG WORD\nRUN echo $WORD >/word\nENTRYPOINT ["sh", "-c"]\nCMD ["false"]')
    Path("compose.yaml").write_text("""services:
      default:
        build: {context: app, dockerfile: Other, args: [WORD=built]}
        environment: {WHO: service}
        command: ['echo $$WHO >>/word; sleep 600']
        healthcheck: {test: grep service /word}
    """)
    async with started("compose.yaml") as environment:
        assert await environment.read_file("/word") == "built\nservice\n"


@pytest.mark.anyio
async def test_a_failed_build_names_its_step() -> None:
    Path("Dockerfile").write_text(FROM + "RUN echo why; false")
    with pytest.raises(BuildFailed, match=r"(?s)line 2: RUN.*\nwhy"):
        async with started("Dockerfile"):
            pass


def test_a_build_shows_its_step_and_ends_with_the_last_run_that_waits_for_it(inspect) -> None:
    Path("Dockerfile").write_text(FROM + "RUN sleep 3600")
    command = ("eval", f"{TASKS}@sums", "--sandbox=omnia", "-T", "count=2", "-T", f"compose={Path.cwd()}/Dockerfile")

    def running_builds():
        return [build["status"] for build in objects("sandboxbuilds") if build["status"]["phase"] == "Running"]

    first = inspect(*command)
    wait_for("the step in the output", lambda: "RUN sleep 3600" in " ".join(Path("output").read_text().split()))
    [building] = sandboxes(role="build")
    second = inspect(*command)
    wait_for("the second run to join", lambda: any("follows" in status for status in running_builds()))

    first.send_signal(signal.SIGINT)
    first.wait(300)
    assert sorted(status.get("abandoned", False) for status in running_builds()) == [False, True]
    assert [info.session for info in sandboxes("running")] == [building.session]

    second.send_signal(signal.SIGINT)
    second.wait(300)
    wait_until_nothing_is_left()
    assert running_builds() == []
