"""usage: wait.py IMAGE. Gets a sandbox with the image, and prints what it waits for."""

import sys

from omnia_sandboxes import Sandbox
from support import RUNTIME, output_of

with Sandbox.create(RUNTIME, image=sys.argv[1], timeout=600, on_progress=lambda text: print(text, flush=True)) as sandbox:
    print(output_of(sandbox, "whoami"), "in", sandbox.get_info().image)
