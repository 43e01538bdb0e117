"""Tasks with a Dockerfile, in a class with snapshots."""

import os
from pathlib import Path

import pytest
from inspect_ai import Task, eval
from inspect_ai.dataset import Sample
from inspect_ai.solver import solver
from inspect_ai.util import sandbox
from omnia_sandboxes import BuildFailed
from support import objects, reaches_mirror, started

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
