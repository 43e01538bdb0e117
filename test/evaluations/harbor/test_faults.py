"""A fault of the sandboxes is an error that Harbor retries, and never a score."""

import json
import os
import signal

import pytest
from omnia_sandboxes import Sandbox
from relay import Relay
from support import GATE, REWARD, RUNTIME, delete_pod, eventually, kubectl, open_gate, sandboxes, write_task

ANSWER = "echo 42 >/tmp/answer"
GRADE = "if grep 42 /tmp/answer; then echo 1; else echo 0; fi | tail -1 >/logs/verifier/reward.txt"
# Harbor ignores the errors of a collect hook and of an artifact's download, and then grades in another sandbox.
SEPARATE_VERIFIER = f"""
[verifier]
environment_mode = "separate"
[[verifier.collect]]
command = "{GATE}"
timeout_sec = 300
"""
FAULT = (None, "RuntimeRequestError")


def write_gated_tasks(tasks):
    write_task(tasks / "in-agent", solution=f"{ANSWER}; {GATE}", test=GRADE)
    write_task(tasks / "in-verifier", solution=ANSWER, test=f"echo 0 >/logs/verifier/reward.txt; {GATE}; {GRADE}")
    solution = "echo 42 >/logs/artifacts/answer"
    test = f"cp /logs/artifacts/answer /tmp; {GRADE}"
    write_task(tasks / "in-collection", SEPARATE_VERIFIER, solution=solution, test=test)
    return ["in-agent", "in-verifier", "in-collection"]


def test_a_deleted_pod_a_missing_image_and_a_small_class_give_errors_and_no_rewards(start_job, tasks):
    gated = write_gated_tasks(tasks)
    write_task(tasks / "missing-image", image=os.environ["TEST_IMAGE_MISSING"])
    write_task(tasks / "no-memory-limit", solution="tail /dev/zero")
    job = start_job(tasks, "--retry-exclude", "RuntimeRequestError")
    for task in gated:
        delete_pod(job.at_gate(task))

    assert job.outcomes() == dict.fromkeys([*gated, "missing-image", "no-memory-limit"], FAULT)
    assert "ImageNotFound" in job.results()["missing-image"]["exception_info"]["exception_message"]
    assert "set memory_mb" in job.results()["no-memory-limit"]["exception_info"]["exception_message"]


@pytest.mark.parametrize("options", [(), ("--max-retries", "1")])
def test_a_retry_after_a_deleted_pod_gives_the_right_reward(start_job, tasks, options):
    gated = write_gated_tasks(tasks)
    # By itself, Harbor would keep the agent's timeout as the trial's error, which it never retries.
    write_task(tasks / "after-timeout", "[agent]\ntimeout_sec = 2", solution="sleep infinity", test=f"{GATE}; {REWARD}")
    job = start_job(tasks, *options)
    lost = {task: job.at_gate(task) for task in [*gated, "after-timeout"]}
    for sandbox in lost.values():
        delete_pod(sandbox)
    for task, sandbox in lost.items():
        open_gate(job.at_gate(task, after=sandbox))

    assert job.outcomes() == {**dict.fromkeys(gated, (1, None)), "after-timeout": (1, "AgentTimeoutError")}
    stats = json.loads((job.folder / "result.json").read_text())["stats"]
    assert stats["n_retries"] == 4
    assert [evaluation["metrics"] for evaluation in stats["evals"].values()] == [[{"mean": 1}]]


def test_a_command_outlasts_a_broken_connection(start_job, tasks):
    write_task(tasks / "cut-off", "[agent]\ntimeout_sec = 600", solution=f"{GATE}; {ANSWER}", test=GRADE)
    with Relay(os.environ["OMNIA_SANDBOX_GATEWAY"]) as relay:
        job = start_job(tasks, OMNIA_SANDBOX_GATEWAY=relay.url)
        sandbox = job.at_gate("cut-off")
        assert relay.cut() > 0
        open_gate(sandbox)

        assert job.outcomes() == {"cut-off": (1, None)}


@pytest.fixture
def limit_of_one():
    def set_limit(limit):
        patch = [{"op": "replace", "path": "/spec/sandbox/maxConcurrent", "value": limit}]
        kubectl("patch", "agentruntime", RUNTIME, "--type=json", "--patch", json.dumps(patch))

    before = int(kubectl("get", "agentruntime", RUNTIME, "--output=jsonpath={.spec.sandbox.maxConcurrent}"))
    set_limit(1)
    yield
    set_limit(before)


def test_time_in_the_queue_does_not_count_against_the_build_timeout(start_job, tasks, limit_of_one):
    write_task(tasks / "queued", "build_timeout_sec = 4")
    other = Sandbox.create(RUNTIME)
    try:
        job = start_job(tasks)
        eventually("the trial waits on", lambda: "beyond its build timeout" in job.logs("*/trial.log"))
        assert not sandboxes("running", job=job.name)
    finally:
        other.kill(now=True)

    assert job.outcomes() == {"queued": (1, None)}


def test_ctrl_c_ends_running_and_queued_sandboxes(start_job, tasks, limit_of_one):
    write_task(tasks / "endless", solution=GATE)
    job = start_job(tasks, "--n-attempts", "2", OMNIA_SANDBOX_LEASE_SECONDS="3600")
    job.at_gate("endless")
    eventually("the second trial is queued", lambda: len(sandboxes(job=job.name)) == 2)

    job.process.send_signal(signal.SIGINT)

    assert job.wait() != 0
    assert sandboxes(job=job.name) == []
