"""Templates, in a class with snapshots: the provider's own, and those of Harbor's unmodified E2B environment."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from support import IMAGE, PLUGIN, kubectl, write_task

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
    write_task(tasks / "staged", image=None, environment={"Dockerfile": f"FROM {IMAGE}\nFROM {IMAGE}"})

    errors = {task: trial["exception_info"] for task, trial in start_job(tasks, *PLUGIN).results().items()}

    assert {error["exception_type"] for error in errors.values()} == {"SandboxBuildFailedError"}
    assert "line 2: RUN exit 3" in errors["failing"]["exception_message"]
    assert "line 2: several stages" in errors["staged"]["exception_message"]


@pytest.fixture(scope="module")
def e2b():
    """The variables that point E2B's SDK at our gateway, and at nothing else."""
    gateway = os.environ["OMNIA_SANDBOX_GATEWAY"]
    command = ["kubectl", "sandbox", "key", "create", "-n", os.environ["OMNIA_SANDBOX_NAMESPACE"], "--gateway", gateway]
    key = re.search(r"e2b_\w+", subprocess.check_output(command, text=True)).group()
    return {"E2B_API_KEY": key, "E2B_API_URL": gateway, "E2B_SANDBOX_URL": gateway, "E2B_DOMAIN": "localhost"}


def test_the_oracle_solves_all_six_in_harbors_own_e2b_environment(start_job, e2b):
    outcomes = start_job(TASKS, "--agent", "oracle", "--env", "e2b", **e2b).outcomes()
    assert outcomes == {task.name: (1, None) for task in TASKS.iterdir()}
