"""Drives Python's prompt through a terminal."""

import re

from omnia_sandboxes import Sandbox
from support import read_until

with Sandbox.create("my-agent") as sandbox:
    terminal = sandbox.pty.create(["python3", "-i"], envs={"PYTHON_BASIC_REPL": "1"})
    read_until(terminal, ">>> ")

    def print_size():
        terminal.send_stdin("import os; print(*os.get_terminal_size(), 'is the ' + 'size')\n")
        print(re.search(r"\d+ \d+ is the size", read_until(terminal, "is the size"))[0])

    print_size()
    terminal.resize(rows=50, cols=132)
    print_size()

    terminal.send_stdin("print('spin' + 'ning'); [None for _ in iter(int, 1) if False]\n")
    read_until(terminal, "spinning")
    terminal.send_stdin("\x03")
    print(re.search("KeyboardInterrupt", read_until(terminal, "KeyboardInterrupt"))[0])
    terminal.send_stdin("exit(5)\n")
    print("exit code", terminal.wait(timeout=60).exit_code)
