"""Templates, in a class with snapshots: the provider's own, and those of Harbor's unmodified E2B environment."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from support import IMAGE, PLUGIN, eventually, kubectl, sandboxes, write_task

TASKS = Path(__file__).with_name("tasks")
DOCKERFILE = f"""FROM {IMAGE}
ENV LEVEL=3
WORKDIR /task
COPY --chown=agent data.txt .
RUN chown agent . && cat /proc/sys/kernel/random/uuid >/unique
USER agent
ENTRYPOINT ["bash", "-c", "touch /tmp/entered; exec \\"$@\\"", "-"]
"""
SOLUTION = 'echo "$(id -un) $LEVEL $(<data.txt)" >answer'
TEST = """cat /unique; until [ -e /tmp/entered ]; do sleep 0.1; done
[[ $(</task/answer) == 'agent 3 text' ]] && echo 1 >/logs/verifier/reward.txt"""


def builds():
    return json.loads(kubectl("get", "sandboxbuilds", "--output=json"))["items"]


def test_a_dockerfile_is_built_once_for_all_trials_and_jobs(start_job, tasks):
    files = {"Dockerfile": DOCKERFILE, "data.txt": "text"}
    write_task(tasks / "built", image=None, environment=files, solution=SOLUTION, test=TEST)
    kubectl("delete", "sandboxbuilds", "--all")

    def uniques(*arguments):
        job = start_job(tasks, "--agent", "oracle", *PLUGIN, *arguments)
        assert job.outcomes() == {"built": (1, None)}
        return [path.read_text().split()[0] for path in job.folder.glob("*/verifier/test-stdout.txt")]

    first = uniques("--n-attempts", "4")

    assert first == first[:1] * 4
    assert len(builds()) == 1
    assert uniques() == first[:1]
    assert uniques("--force-build") != first[:1]


def test_a_failed_build_is_an_error_of_its_task(start_job, tasks):
    write_task(tasks / "failing", image=None, environment={"Dockerfile": f"FROM {IMAGE}\nRUN exit 3"})
    write_task(tasks / "invalid", image=None, environment={"Dockerfile": f"FROM {IMAGE}\nRNU true"})

    errors = {task: trial["exception_info"] for task, trial in start_job(tasks).results().items()}

    assert {error["exception_type"] for error in errors.values()} == {"SandboxBuildFailedError"}
    assert "line 2: RUN exit 3" in errors["failing"]["exception_message"]
    assert "line 2: the instruction RNU" in errors["invalid"]["exception_message"]


def test_a_build_ends_with_its_job(start_job, tasks):
    write_task(tasks / "slow", image=None, environment={"Dockerfile": f"FROM {IMAGE}\nRUN sleep 3600"})
    job = start_job(tasks)
    eventually("the build runs", lambda: sandboxes("running", job=job.name, role="build"))

    job.process.terminate()

    eventually("its sandbox has ended", lambda: not sandboxes(job=job.name))


@pytest.fixture(scope="module")
def e2b():
    """The variables that point E2B's SDK at our gateway, and at nothing else."""
    gateway = os.environ["OMNIA_SANDBOX_GATEWAY"]
    command = ["kubectl", "sandbox", "key", "create", "-n", os.environ["OMNIA_SANDBOX_NAMESPACE"], "--gateway", gateway]
    key = re.search(r"e2b_\w+", subprocess.check_output(command, text=True)).group()
    return {"E2B_API_KEY": key, "E2B_API_URL": gateway, "E2B_SANDBOX_URL": gateway, "E2B_DOMAIN": "localhost"}


# Harbor's E2B environment refuses a part of a CPU, creates no missing workdir, and applies neither an image's WORKDIR
# nor the USER of a Dockerfile beside a prebuilt image. So four tasks have to say these things in another way.
FOR_E2B = [
    ("folder-and-variables/task.toml", "docker_image", "# docker_image"),
    ("report-limits/task.toml", "cpus = 0.75", "cpus = 2"),
    ("report-limits/tests/test.sh", "75000", "200000"),
    ("hidden-tests/task.toml", "[environment]\n", '[environment]\nworkdir = "/app"\n'),
    ("no-network/task.toml", "[environment]\n", '[agent]\nuser = "app"\n[environment]\n'),
]


@pytest.mark.parametrize(("agent", "reward"), [("oracle", 1), ("nop", 0)])
def test_the_six_tasks_run_in_harbors_own_e2b_environment(start_job, tasks, e2b, agent, reward):
    shutil.copytree(TASKS, tasks)
    for name, old, new in FOR_E2B:
        (tasks / name).write_text((tasks / name).read_text().replace(old, new))
    dockerfile = tasks / "folder-and-variables/environment/Dockerfile"
    dockerfile.parent.mkdir()
    dockerfile.write_text(f"FROM {os.environ['TEST_IMAGE_REPORTS']}\nWORKDIR /srv/titles\n")

    outcomes = start_job(tasks, "--agent", agent, "--env", "e2b", **e2b).outcomes()

    assert outcomes == {task.name: (reward, None) for task in TASKS.iterdir()}
