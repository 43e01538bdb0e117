"""usage: wait.py IMAGE. Gets a sandbox with the image, and prints what it waits for."""

import sys
from functools import partial

from omnia_sandboxes import Sandbox
from support import RUNTIME, output_of

report = partial(print, flush=True)
with Sandbox.create(RUNTIME, image=sys.argv[1], timeout=600, on_progress=report) as sandbox:
    print("uid", output_of(sandbox, "id -u"), "in", sandbox.get_info().image)
