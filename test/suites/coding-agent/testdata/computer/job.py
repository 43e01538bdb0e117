"""Without an argument it starts a job, prints its pid and waits. With that pid it attaches, and lets the job finish."""

import sys

from omnia_sandboxes import Sandbox
from support import read_until

if len(sys.argv) == 1:
    job = Sandbox.create("my-agent", "job").commands.run(
        "echo step 1; read -r; echo step 2; exit 7", background=True, stdin=True
    )
    read_until(job, "step 1")
    print(job.pid, flush=True)
    job.wait()
else:
    job = Sandbox.connect("my-agent", "job").commands.connect(int(sys.argv[1]))
    job.send_stdin("\n")
    result = job.wait()
    print(repr(result.stdout), result.exit_code)
