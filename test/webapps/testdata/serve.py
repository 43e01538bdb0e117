"""Starts the server of its argument in the sandbox of the session "app", and prints the link to port 3000."""

import sys

from omnia_sandboxes import Sandbox

variables = {"NEXT_TELEMETRY_DISABLED": "1", "PYTHONPATH": "/opt/apps:/opt/packages/python"}
sandbox = Sandbox.create("my-agent", "app", envs=variables)
server = sandbox.commands.run(f"({sys.argv[1]}) >/tmp/log 2>&1", background=True, timeout=0)
listening = sandbox.commands.run(
    f"""until (: </dev/tcp/127.0.0.1/3000) 2>/dev/null; do
        kill -0 {server.pid} || {{ cat /tmp/log; exit 1; }}
        sleep 0.1
    done""",
    timeout=0,
)
if listening.exit_code != 0:
    sys.exit(f"the server has ended:\n{listening.stdout}")
print(sandbox.get_url(3000))
