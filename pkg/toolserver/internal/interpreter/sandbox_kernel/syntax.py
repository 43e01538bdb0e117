"""Translates the syntax of a notebook to Python. Every line keeps its number, so that tracebacks stay right."""

from __future__ import annotations

import io
import re
import tokenize
from collections.abc import Container
from typing import NamedTuple

# The builtin that translated lines call.
MAGICS = "__magics__"

# None of these can begin a Python statement.
ESCAPE = re.compile(
    r"""(?P<indent>[ \t]*)
    (?P<targets>[\w.]+(?:[ \t]*,[ \t]*[\w.]+)*[ \t]*=[ \t]*)?
    (?: (?P<shell>!!?)(?!=)
      | %(?P<magic>%?[^\W\d]\w*)
      | (?P<pip>pip)3?(?=[ \t]+(?:install|uninstall|list|show|freeze)\b))
    """,
    re.VERBOSE,
)
HELP = re.compile(r"\s*(\?\??[\w.]+|[\w.]+\?\??)\s*$")
CELL_MAGIC = re.compile(r"%%(\w+)(.*)")


class Source(NamedTuple):
    """Code, and the file name that it has in tracebacks."""

    name: str
    lines: list[str]

    def needs_ipython(self, what: str, index: int) -> SyntaxError:
        message = (
            f"{what} needs IPython, which this context does not have: "
            "run `%pip install ipython` and restart the context, or use an image that has it"
        )
        return SyntaxError(message, (self.name, index + 1, 1, self.lines[index]))


def split_lines(code: str) -> list[str]:
    """Splits as the compiler does. str.splitlines would also split at form feeds and other separators."""
    return io.StringIO(code, newline=None).readlines()


def is_code(line: str) -> bool:
    return line.strip()[:1] not in ("", "#")


def dedent(code: str) -> str:
    """Removes the indentation of the first statement from all lines that have it."""
    lines = split_lines(code)
    first = next(filter(is_code, lines), "")
    indent = first[: len(first) - len(first.lstrip(" \t"))]
    if not indent:
        return code
    return "".join(line[len(indent) :] if line.startswith(indent) else line for line in lines)


def find_cell_magic(lines: list[str]) -> tuple[int, str, str] | None:
    """Returns the index, name and arguments of the %%magic that the code begins with."""
    index = next((i for i, line in enumerate(lines) if is_code(line)), None)
    if index is None or not (found := CELL_MAGIC.match(lines[index])):
        return None
    return index, found[1], found[2].strip()


def end_of_statement(lines: list[str], start: int) -> int:
    """Returns the index of the line after a statement, which may span lines by strings, brackets or backslashes."""
    rest = (lines[i] for i in range(start, len(lines)))
    try:
        for token in tokenize.generate_tokens(lambda: next(rest, "")):
            if token.type == tokenize.NEWLINE:
                return start + token.start[0]
    except (tokenize.TokenError, SyntaxError):  # the compiler reports it
        pass
    return len(lines)


def translate(source: Source, line_magics: Container[str]) -> str:
    """Replaces !commands and %magics by calls. It raises a SyntaxError for those that only IPython has."""
    lines = list(source.lines)
    start = 0
    while start < len(lines):
        end = start + 1
        if found := ESCAPE.match(lines[start]):
            if found["magic"] and found["magic"].startswith("%"):
                message = f"%{found['magic']} must be the first line of the code: run it in a call of its own"
                raise SyntaxError(message, (source.name, start + 1, 1, lines[start]))
            if found["magic"] and found["magic"] not in line_magics:
                raise source.needs_ipython("%" + found["magic"], start)
            text = lines[start][found.end() :].rstrip("\n")
            while text.endswith("\\") and end < len(lines):
                text = text[:-1] + " " + lines[end].rstrip("\n")
                lines[end] = "\n"
                end += 1
            call = f"{MAGICS}({magic_name(found)!r}, {text.strip()!r})"
            lines[start] = found["indent"] + (found["targets"] or "") + call + "\n"
        elif HELP.match(lines[start]):
            raise source.needs_ipython("Help with ?", start)
        elif is_code(lines[start]):
            end = end_of_statement(lines, start)
        start = end
    return "".join(lines)


def magic_name(escape: re.Match[str]) -> str:
    if not escape["shell"]:
        return escape["magic"] or escape["pip"]
    return "sx" if escape["targets"] or escape["shell"] == "!!" else "!"
