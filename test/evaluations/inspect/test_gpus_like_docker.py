"""The cluster has one GPU, which is the file TEST_DEVICE in a sandbox."""

import os
import time

import anyio
import pytest
from inspect_ai import Task, eval
from inspect_ai.dataset import Sample
from inspect_ai.solver import solver
from inspect_ai.util import sandbox
from omnia_sandboxes.inspect_ai import OmniaConfig
from support import kubectl, started, wait_for

SEES = ["test", "-c", os.environ["TEST_DEVICE"]]
IMAGE = os.environ["TEST_IMAGE_DEBIAN"]


def compose_file(folder, keys):
    (folder / "compose.yaml").write_text(f"services: {{default: {{image: {IMAGE}, network_mode: none, {keys}}}}}")
    return str(folder / "compose.yaml")


def test_two_samples_see_the_device_in_turn(tmp_path):
    turns = []

    def one_waits():
        return "WaitingForGPU" in kubectl("get", "sbclaim", "-o", "jsonpath={..reason}")

    @solver
    def look():
        async def solve(state, generate):
            began = time.monotonic()
            if not turns:
                await anyio.to_thread.run_sync(wait_for, "the other sample to wait", one_waits)
            turns.append(((await sandbox().exec(SEES)).success, began, time.monotonic()))
            return state

        return solve

    devices = "{devices: [{driver: nvidia, count: 1, capabilities: [gpu]}]}"
    file = compose_file(tmp_path, f"deploy: {{resources: {{reservations: {devices}}}}}")
    [log] = eval(Task([Sample("a"), Sample("b")], solver=look(), sandbox=("omnia", file)), model="mockllm/model")

    assert log.status == "success", log.error
    (first_sees, _, first_ended), (second_sees, second_began, _) = turns
    assert first_sees and second_sees
    assert first_ended < second_began


@pytest.mark.anyio
async def test_all_is_the_most_that_the_class_allows(tmp_path):
    for config, sees in [
        (compose_file(tmp_path, "gpus: all"), True),
        (OmniaConfig(gpus=1), True),
        (OmniaConfig(), False),
    ]:
        async with started(config) as environment:
            assert (await environment.exec(SEES)).success == sees, config
