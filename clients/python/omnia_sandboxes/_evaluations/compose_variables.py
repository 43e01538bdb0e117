"""Substitutes variables and reads env files as Docker Compose does, whose rules differ from those of python-dotenv."""

import re
from collections.abc import Mapping
from pathlib import Path

_VARIABLE = re.compile(r"\$(?:(?P<dollar>\$)|(?P<name>[A-Za-z_]\w*)|\{)", re.ASCII)
_EXPRESSION = re.compile(r"([A-Za-z_]\w*)(?:(:?)([-+?])(.*))?", re.ASCII | re.DOTALL)

_BLANK = r"[\t\v\f\r \x85\xa0]"
_FILLER = re.compile(r"(?:\s+|#.*)*")
_NAME = re.compile(rf"(?:export\s+)?(?P<name>[][\w.-]+){_BLANK}*(?:(?P<assigns>[=:]){_BLANK}*|\n|\Z)")
_VALUE = re.compile(r"""'(?P<single>(?:[^\\']|\\.)*)'|"(?P<double>(?:[^\\"]|\\.)*)"|(?!['"])[^\n]*""", re.DOTALL)
_ESCAPE = re.compile(r"\\(0\d{0,3}|.)", re.DOTALL)
_ESCAPED = {**dict(zip('abfnrtv"\\', '\a\b\f\n\r\t\v"\\', strict=True)), "$": "$$"}


def read_env_file(file: Path, given: Mapping[str, str], earlier: Mapping[str, str] | None = None) -> dict[str, str]:
    """Returns the variables of earlier files, and those of this file if it exists.

    A value may refer to the given variables, or else to an earlier line or file. A name without a value passes a given
    variable on.
    """
    found = dict(earlier or {})
    text = file.read_bytes().decode("utf-8-sig") if file.is_file() else ""
    position = _after_filler(text, 0)
    while position < len(text):
        try:
            position = _after_filler(text, _read_statement(text, position, given, found))
        except ValueError as error:
            line = text.count("\n", 0, position) + 1
            raise ValueError(f"line {line} of {file}: {error}") from None
    return found


def _after_filler(text: str, position: int) -> int:
    filler = _FILLER.match(text, position)
    return filler.end() if filler else position


def _read_statement(text: str, position: int, given: Mapping[str, str], found: dict[str, str]) -> int:
    """Adds a statement to found, and returns the position after it. Errors do not quote it, as it may be secret."""
    statement = _NAME.match(text, position)
    if not statement:
        raise ValueError("it does not begin with a valid name: write NAME=value")
    name = statement["name"]
    if not statement["assigns"]:
        if name in given:
            found[name] = given[name]
        return statement.end()
    value = _VALUE.match(text, statement.end())
    if not value:
        raise ValueError(f"the value of {name} lacks its closing quote")
    try:
        found[name] = _value_of(value, {**found, **given})
    except ValueError:
        raise ValueError(f"{name} refers to an invalid or required variable: write $$ for a dollar sign") from None
    return value.end()


def _value_of(value: re.Match[str], variables: Mapping[str, str]) -> str:
    if value["single"] is not None:
        return _ESCAPE.sub(lambda escape: "'" if escape[1] == "'" else escape[0], value["single"])
    if value["double"] is not None:
        return substitute(_ESCAPE.sub(_unescape, value["double"]), variables)
    return substitute(value[0].partition(" #")[0].rstrip(), variables)


def _unescape(escape: re.Match[str]) -> str:
    if re.fullmatch("0[0-3][0-7]{2}", escape[1]):
        return chr(int(escape[1], 8))
    return _ESCAPED.get(escape[1], "\\" + escape[1].removeprefix("0"))


def substitute(text: str, variables: Mapping[str, str]) -> str:
    """Replaces $NAME, ${NAME}, ${NAME:-default}, ${NAME:+alternative}, ${NAME:?error} and $$."""
    result = ""
    position = 0
    while match := _VARIABLE.search(text, position):
        result += text[position : match.start()]
        position = match.end()
        if match["dollar"]:
            result += "$"
        elif match["name"]:
            result += variables.get(match["name"], "")
        else:
            end = _closing_brace(text, position)
            result += _evaluate(text[position:end], variables)
            position = end + 1
    return result + text[position:]


def _closing_brace(text: str, start: int) -> int:
    depth = 1
    for index in range(start, len(text)):
        depth += {"{": 1, "}": -1}.get(text[index], 0)
        if depth == 0:
            return index
    raise ValueError(f"{text!r} lacks a closing brace: write $$ for a dollar sign")


def _evaluate(expression: str, variables: Mapping[str, str]) -> str:
    match = _EXPRESSION.fullmatch(expression)
    if not match:
        raise ValueError(f"${{{expression}}} is not a valid variable: write $$ for a dollar sign")
    name, colon, operator, argument = match.groups()
    value = variables.get(name, "")
    is_set = bool(value) if colon else name in variables
    if operator == "+":
        return substitute(argument, variables) if is_set else ""
    if is_set or not operator:
        return value
    if operator == "?":
        raise ValueError(f"the variable {name} is required: {substitute(argument, variables) or 'set it'}")
    return substitute(argument, variables)
