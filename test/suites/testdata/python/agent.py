"""Runs a script in a sandbox, and prints the ID of its proposal. With --wait, prints the decision on a proposal."""

import sys

from omnia_sandboxes import Sandbox

if sys.argv[1] == "--wait":
    decided = Sandbox.wait_for_decision("my-agent", sys.argv[2], timeout=120)
    print(decided.state, decided.decided_by, decided.reason, *decided.left_out, sep="|")
else:
    with Sandbox.create("my-agent") as sandbox:
        sandbox.commands.run(sys.argv[1])
        print(sandbox.propose().id)
