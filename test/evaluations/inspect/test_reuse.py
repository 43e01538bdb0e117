"""An evaluation has the same scores in reused pods as in new ones, also if the node holds only half of its samples."""

import json
import os
import time
from pathlib import Path

import pytest
from support import TASKS, assert_sums_are_scored, kubectl, objects, only_log, wait_until_nothing_is_left

SAMPLES = 200
AT_ONCE = 20


@pytest.mark.parametrize("reuse", [False, True])
def test_scores_on_a_full_node(inspect, monkeypatch, reuse: bool) -> None:
    monkeypatch.setenv("OMNIA_SANDBOX_ACCEPT", "starved,network")  # The class allows only the mirror.
    kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "-p", json.dumps({"spec": {"reuse": reuse}}))
    memory = kubectl("get", "node", os.environ["TEST_NODE"], "-o", "jsonpath={.status.allocatable.memory}")
    mebibytes = int(memory.strip().removesuffix("Ki")) // 1024 // (AT_ONCE // 2)
    service = {"image": f"{os.environ['TEST_IMAGES']}/app", "command": "sleep infinity", "mem_limit": f"{mebibytes}m"}
    compose = Path("sized-compose.yaml").absolute()
    compose.write_text(json.dumps({"services": {"default": service}}))

    began = time.monotonic()
    process = inspect(
        "eval",
        f"{TASKS}@sums",
        "--sandbox=omnia",
        f"--max-samples={AT_ONCE}",
        f"--max-connections={AT_ONCE}",
        "-T",
        f"count={SAMPLES}",
        "-T",
        f"compose={compose}",
    )
    assert process.wait(1500) == 0
    print(f"{SAMPLES} samples took {time.monotonic() - began:.0f} s with reuse={reuse}")

    reuses = sum(sandbox["spec"].get("reuses", 0) for sandbox in objects("sandboxes.sandbox.omnia"))
    assert (reuses > 0) == reuse
    assert objects("events", "--field-selector=reason=FailedScheduling")
    assert_sums_are_scored(only_log(), SAMPLES)  # Every seventh sample would find an earlier one's answer.
    wait_until_nothing_is_left()
