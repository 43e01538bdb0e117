"""usage: variables.py SECRET.

Creates a sandbox with a variable, and says after each loss of its pod whether commands still have it.
"""

import subprocess
import sys
import time

from omnia_sandboxes import Interrupted, Lost, NotReady, Sandbox, SandboxError

secret = sys.argv[1]


def kubectl(arguments):
    return subprocess.check_output(
        f"kubectl -n $NS {arguments}", shell=True, text=True, stderr=subprocess.DEVNULL
    ).strip()


def values_until_lost():
    """Returns each value that a command saw, until the first one in a new pod."""
    seen = set()
    for _ in range(900):
        try:
            value, state = sandbox.commands.run(
                'echo "[$API_KEY]" $(test -e /dev/shm/old && echo old || echo new)'
            ).stdout.split()
        except Interrupted, Lost, NotReady:
            continue
        seen.add(value == f"[{secret}]")
        if state == "new":
            return seen
        time.sleep(0.1)
    raise AssertionError("the sandbox has kept its pod")


def survives(what, lose):
    sandbox.commands.run("touch /dev/shm/old")  # no snapshot keeps it
    lose()
    print(f"{what}:", values_until_lost())


def suspend_under_a_reader():
    try:
        sandbox.commands.run("echo begun; sleep 600", background=True).wait(on_stdout=lambda _: sandbox.suspend())
    except SandboxError as error:
        print("a reader is told:", error.reason, sandbox.get_info().state)


pooled = kubectl("get pods -o jsonpath={..items[*].metadata.name}").split()
sandbox = Sandbox.create("my-agent", "variables", envs={"API_KEY": secret}, metadata={"user": "a b"})
pod = kubectl("get sbx --field-selector spec.claimRef.name!= -o jsonpath={..status.podName}").strip()
print("from the pool:", pod in pooled, sandbox.commands.run("echo $API_KEY").stdout == secret + "\n")

survives("in a new pod", lambda: kubectl(f"delete pod {pod}"))
sandbox.files.write("kept", "a file")
survives("after a wake", suspend_under_a_reader)
print(
    sandbox.files.read("kept"),
    [(info.session, info.state) for info in Sandbox.list("my-agent", metadata={"user": "a b"})],
)
