"""The cluster has one GPU, which is the file TEST_DEVICE in a sandbox."""

import os

from support import GATE, PLUGIN, REWARD, eventually, kubectl, open_gate, sandboxes, write_task

SEES = f"test -c {os.environ['TEST_DEVICE']}"
COMPOSE = "services: {main: {deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}}}"


def test_tasks_see_the_device_and_run_in_turn(start_job, tasks):
    write_task(tasks / "settings", "gpus = 1", solution=GATE, test=f"{SEES} && {REWARD}")
    write_task(
        tasks / "compose", environment={"docker-compose.yaml": COMPOSE}, solution=GATE, test=f"{SEES} && {REWARD}"
    )
    write_task(tasks / "none", test=f"! {SEES} && {REWARD}")

    job = start_job(tasks, *PLUGIN)

    eventually("one waits", lambda: "WaitingForGPU" in kubectl("get", "sbclaim", "-o", "jsonpath={..reason}"))
    [first] = eventually(
        "the other runs", lambda: [*sandboxes("running", task="settings"), *sandboxes("running", task="compose")]
    )
    open_gate(job.at_gate(first.metadata["task"]))
    open_gate(job.at_gate("compose" if first.metadata["task"] == "settings" else "settings"))
    assert job.outcomes() == {"settings": (1, None), "compose": (1, None), "none": (1, None)}


def test_a_model_is_a_difference_and_too_many_are_refused(start_job, tasks):
    write_task(tasks / "model", 'gpus = 1\ngpu_types = ["H100"]')
    write_task(tasks / "many", "gpus = 2")

    job = start_job(tasks, *PLUGIN)

    assert job.wait() == 1
    assert "gpu-model (error) in model" in job.output
    assert "the task asks for H100" in job.output
    assert "it needs 2, and the class allows 1" in job.output
