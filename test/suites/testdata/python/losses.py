"""Takes a sandbox's container or pod away."""

import subprocess
import time
from collections.abc import Callable
from contextlib import suppress

from omnia_sandboxes import CommandResult, Interrupted, Lost, NotReady, Sandbox
from support import NAMESPACE, kubectl, pod_of


def restart_container(sandbox: Sandbox) -> None:
    pod = pod_of(sandbox)
    count = "jsonpath={.status.containerStatuses[0].restartCount}"
    before = int(kubectl("get", "pod", pod, "-o", count))
    # The exec may end with the container, so its exit code says nothing.
    subprocess.run(["kubectl", "exec", "--namespace", NAMESPACE, pod, "--", "kill", "1"], check=False)
    kubectl("wait", "pod", pod, f"--for={count}={before + 1}", "--timeout=2m")


def delete_pod(sandbox: Sandbox) -> None:
    kubectl("delete", "pod", pod_of(sandbox))


def when_reachable[T](call: Callable[..., T], *arguments: object) -> T:
    """Repeats a call until the gateway has found the sandbox's new container."""
    deadline = time.monotonic() + 180
    while True:
        try:
            return call(*arguments)
        except Interrupted, NotReady:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def expect_loss(sandbox: Sandbox) -> None:
    """Fails unless the sandbox's next call raises Lost."""
    try:
        when_reachable(sandbox.files.list, "/")
    except Lost:
        return
    raise AssertionError("Lost not raised")


def after_loss(sandbox: Sandbox, command: str) -> CommandResult:
    """Returns the result of the first command that the sandbox runs."""
    with suppress(Lost):
        return when_reachable(sandbox.commands.run, command)
    return when_reachable(sandbox.commands.run, command)
