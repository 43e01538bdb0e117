"""Does what each line of its input says with the Python package, and answers with an empty line. See program.go."""

import sys

from omnia_sandboxes import Sandbox

sandbox = Sandbox.create(sys.argv[1], sys.argv[2])
actions = {
    "upload": sandbox.files.upload,
    "download": sandbox.files.download,
    "print": lambda size: sandbox.commands.run(
        ["head", "-c", size, "/dev/zero"], timeout=0, on_stdout=len, max_output_bytes=1 << 20
    ),
}
print(flush=True)
for line in sys.stdin:
    action, *arguments = line.split()
    actions[action](*arguments)
    print(flush=True)
