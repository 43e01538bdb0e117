"""Runs the shell commands of a notebook."""

from __future__ import annotations

import builtins
import os
import re
import shutil
import subprocess
import sys
from contextlib import suppress
from typing import Any

FIELD = re.compile(
    r"""\{(?P<literal>\{[^{}]*\})\}
    | \$(?P<variable>\$[^\W\d])
    | \$(?P<name>[^\W\d]\w*)
    | (?<!\$)\{(?P<expression>[^{}]+)\}
    """,
    re.VERBOSE,
)
# What is valid Python, but more likely meant for the shell: a count in a regular expression, a list for bash, or JSON.
NOT_PYTHON = re.compile(r"""[\d,]+|\s*"[^"]*"\s*:.*""")


def expand(text: str, names: dict[str, Any]) -> str:
    """Replaces {expression} and $name by their values in Python. What has no value there is left for the shell."""

    def replace(field: re.Match[str]) -> str:
        if escaped := field["literal"] or field["variable"]:
            return escaped
        if name := field["name"]:
            quoted = text.count("'", 0, field.start()) % 2 and "'" in text[field.end() :]
            return str(names[name]) if name in names and not quoted else field[0]
        expression = field["expression"]
        is_builtin = expression not in names and hasattr(builtins, expression)  # awk '{print}'
        if is_builtin or NOT_PYTHON.fullmatch(expression):
            return field[0]
        try:
            return str(eval(f'f"""{field[0]}"""', names))
        except Exception:
            return field[0]

    return FIELD.sub(replace, text)


def run(command: str | list[str], **options: Any) -> subprocess.CompletedProcess[bytes]:
    """Runs a command line or a program. Unlike os.system, it lets an interrupt end the code too."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(AttributeError):  # the code may have replaced it
            stream.flush()
    if isinstance(command, str):
        command = [shutil.which(os.environ.get("SHELL") or "bash") or "/bin/sh", "-c", command]
    return subprocess.run(command, **options)


def output_lines(command: str) -> list[str]:
    output = run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    return output.decode(errors="replace").splitlines()
