"""What the tests of full root and snapshots share."""

import os
import subprocess
from typing import Any

from omnia_sandboxes import Sandbox

NAMESPACE = os.environ["OMNIA_SANDBOX_NAMESPACE"]
RUNTIME = os.environ["OMNIA_SANDBOX_RUNTIME"]
DEBIAN = os.environ["TEST_IMAGE_DEBIAN"]
APP = os.environ["TEST_IMAGE_APP"]
REPORTS = os.environ["TEST_IMAGE_REPORTS"]
MISSING = os.environ["TEST_IMAGE_MISSING"]
MIRROR = os.environ["TEST_MIRROR_URL"]


def output_of(sandbox: Sandbox, command: str, **options: Any) -> str:
    """Returns the output of a command that must succeed."""
    result = sandbox.commands.run(command, **options)
    assert result.exit_code == 0, f"{command}: exit code {result.exit_code}\n{result.stdout}\n{result.stderr}"
    return result.stdout.strip()


def serve(sandbox: Sandbox, text: str) -> None:
    """Returns once the sandbox answers with this text at port 80."""
    sandbox.files.write("/srv/index.html", text)
    sandbox.commands.run("python3 -m http.server 80 --directory /srv", background=True)
    output_of(sandbox, "until curl -s localhost; do sleep 0.1; done")


def kubectl(*arguments: str) -> str:
    return subprocess.check_output(["kubectl", "--namespace", NAMESPACE, *arguments], text=True).strip()


def pod_of(sandbox: Sandbox) -> str:
    of_session = f"--field-selector=spec.sessionID={sandbox.session}"
    name = kubectl("get", "sbclaim", of_session, "-o", "jsonpath={..status.sandboxName}")
    return kubectl("get", "sbx", name, "-o", "jsonpath={.status.podName}")


def claim_of(sandbox: Sandbox) -> str:
    return kubectl("get", "sbclaim", f"--field-selector=spec.sessionID={sandbox.session}", "-o", "name")


def await_suspension(sandbox: Sandbox) -> None:
    reason = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Suspended'
    kubectl("wait", claim_of(sandbox), reason, "--timeout=2m")
