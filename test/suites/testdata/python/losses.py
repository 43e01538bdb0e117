"""Takes a sandbox's container or pod away."""

import subprocess
import time

from omnia_sandboxes import CommandResult, Interrupted, NotReady, Sandbox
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


def after_loss(sandbox: Sandbox, command: str) -> CommandResult:
    """Returns the result of the first command that the sandbox runs."""
    deadline = time.monotonic() + 180
    while True:
        try:
            return sandbox.commands.run(command)
        except (Interrupted, NotReady):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)
