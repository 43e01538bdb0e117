"""A large evaluation gets every score right while a gateway replica is killed and two pods are deleted."""

import re
from contextlib import suppress
from pathlib import Path

from omnia_sandboxes import Ended
from support import (
    TASKS,
    assert_sums_are_scored,
    busy_sandbox,
    connect,
    delete_pod,
    kubectl,
    objects,
    only_log,
    pods_of,
    sandboxes,
    wait_for,
    wait_until_nothing_is_left,
)

SAMPLES = 200
AT_ONCE = 50
LIMIT = 20
# These wait in a command, and so keep a stream open at one of the gateway's replicas.
STREAMING = [71, 72, 73, 74, 76, 78]
DELETED_IN_COMMAND = 79
DELETED_BETWEEN_CALLS = 81
SYSTEM = "sandbox-system"


def replicas() -> list[str]:
    pods = objects("pods", "--selector=app.kubernetes.io/name=sandbox-gateway", namespace=SYSTEM)
    return [pod["metadata"]["name"] for pod in pods]


def requests_in_flight(replica: str) -> int:
    metrics = kubectl("get", "--raw", f"/api/v1/namespaces/{SYSTEM}/pods/{replica}:8081/proxy/metrics")
    return int(re.findall(r"^sandbox_omnia_gateway_requests_in_flight (\d+)", metrics, re.MULTILINE)[0])


def is_replaced(session: str, old_uid: str) -> bool:
    return any(pod["metadata"]["uid"] != old_uid and pod["status"]["phase"] == "Running" for pod in pods_of(session))


def test_faults_are_retried_and_never_scored(inspect) -> None:
    assert len(replicas()) == 2
    held = ",".join(map(str, [*STREAMING, DELETED_IN_COMMAND]))
    process = inspect(
        "eval",
        f"{TASKS}@sums",
        "--sandbox=omnia",
        f"--max-samples={AT_ONCE}",
        f"--max-connections={AT_ONCE}",
        "--retry-on-error=3",
        "-T",
        f"count={SAMPLES}",
        "-T",
        f"held_in_command={held}",
        "-T",
        f"held_between_calls={DELETED_BETWEEN_CALLS}",
    )
    busy = {n: busy_sandbox(str(n)) for n in [*STREAMING, DELETED_IN_COMMAND, DELETED_BETWEEN_CALLS]}
    states = [info.state for info in sandboxes()]
    assert states.count("running") <= LIMIT < len(states), "the other samples wait in the queue"

    delete_pod(busy[DELETED_IN_COMMAND].session)
    old_uid = delete_pod(busy[DELETED_BETWEEN_CALLS].session)
    # The new pod would answer the model's next call, with the first call's file missing.
    wait_for("a new pod", lambda: is_replaced(busy[DELETED_BETWEEN_CALLS].session, old_uid))
    Path("released").touch()

    def streams_broken() -> bool:
        return bool({busy[n].session for n in STREAMING} - {info.session for info in sandboxes()})

    kubectl("delete", "pod", max(replicas(), key=requests_in_flight), "--grace-period=1", namespace=SYSTEM)
    wait_for("a sample to lose its stream", streams_broken)
    for n in STREAMING:
        with suppress(Ended):  # Its sample has been retried.
            connect(busy[n]).files.write("/tmp/released", "")
    assert process.wait(1500) == 0

    log = only_log()
    assert_sums_are_scored(log, SAMPLES)

    first_errors = {sample.id: sample.error_retries[0].message for sample in log.samples if sample.error_retries}
    print("retried:", first_errors)
    assert first_errors[DELETED_BETWEEN_CALLS].startswith("Lost(")
    assert first_errors[DELETED_IN_COMMAND].startswith(("Lost(", "Interrupted("))
    assert any(first_errors.get(n, "").startswith("Interrupted(") for n in STREAMING)
    wait_until_nothing_is_left()
    kubectl("rollout", "status", "deployment/sandbox-gateway", "--timeout=120s", namespace=SYSTEM)
