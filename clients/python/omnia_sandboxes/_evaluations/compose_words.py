"""Splits a command that is given as a string by the rules of Docker Compose, which are not those of a shell."""

import re

from .container import Words

_PIECE = re.compile(
    r"""(?P<blank>[ \t\r\n]+)
    | (?P<operator>[;&|<>].*)
    | '(?P<literal>[^']*)'
    | "(?P<quoted>(?:[^\\"]|\\.)*)"
    | (?P<substitution>`(?:[^\\`]|\\.)*` | (?<=\$)\((?:[^\\()]|\\.)*\))
    | (?P<plain>[^\\'"`()]|\\.)""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPED = {"n": "\n", "t": "\t"}


def split(line: str) -> Words:
    """Raises ValueError where Compose rejects the line.

    As in Compose, a substitution stays in its word as text, and an operator such as && ends the command.
    """
    words: list[str] = []
    in_word = False
    position = 0
    while position < len(line):
        piece = _PIECE.match(line, position)
        if not piece:
            raise ValueError(f"its {line[position]} is not closed, or must be quoted")
        position = piece.end()
        kind = str(piece.lastgroup)
        if kind == "operator":
            is_descriptor = in_word and piece[0].startswith(">") and re.fullmatch("[0-9]+", words[-1])
            return tuple(words[:-1] if is_descriptor else words)
        if kind != "blank":
            start = words.pop() if in_word else ""
            words.append(start + (_unescape(piece[kind]) if kind in ("quoted", "plain") else piece[kind]))
        in_word = kind != "blank"
    return tuple(words)


def _unescape(text: str) -> str:
    return re.sub(r"\\(.)", lambda escape: _ESCAPED.get(escape[1], escape[1]), text, flags=re.DOTALL)
