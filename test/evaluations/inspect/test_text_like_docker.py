"""Reads random env files and commands, with Docker Compose as the oracle. TEST_SEED and TEST_CASES choose others."""

import json
import os
import random
import subprocess

import pytest
from omnia_sandboxes._evaluations import compose
from omnia_sandboxes._evaluations.compose_file import File

SEED = int(os.environ.get("TEST_SEED", "1"))
CASES = int(os.environ.get("TEST_CASES", "400"))
VARIABLES = {"HOST": "shell host", "EMPTY": "", "COMPOSE_PROJECT_NAME": "of-shell"}
NAMES = ["A", "B", "PW", "HOST", "EMPTY", "OWN", "a.b", "COMPOSE_PROJECT_NAME"]
REFERENCES = ["$N", "${N}", "${N:-d}", "${N-d}", "${N:+p}", "${N+p}", "${N:-${A}}", "${N:-a b}", "$$N", "\\$N"]
TEXT = [*"ab1 \t#=:{}é", " #", "$$", "$ ", "\\n", "\\t", "\\\\", "\\x", "\\0101", "\\'", '\\"']
SHELL = [*"ab2   \t\n=*#é", "$$i", "\\$$i", "\\ ", "\\\\", '\\"', "\\n", "\\t", "''", '""', "$HOST"]
RARE = [*"'\"\\`();|<>", "&&", "2>", "$$(", "${"]


def pieces(dice, usual):
    def piece():
        return dice.choice(RARE if dice.random() < 0.04 else usual)

    return "".join(piece() for _ in range(dice.randrange(5)))


def env_line(dice):
    name = dice.choice(NAMES)
    references = [each.replace("N", dice.choice(NAMES)) for each in REFERENCES]
    quote = dice.choice(["", "", "'", '"'])
    value = quote + pieces(dice, TEXT + 2 * references + ["\n"] * bool(quote)) + quote
    assignment = name + dice.choice(["=", "=", "=", ": ", " = "]) + value
    return dice.choice([*[assignment] * 5, f"export {assignment}", f" {assignment} # note", name, f"# {name}=1", ""])


def env_file(dice):
    ending = dice.choice(["\n", "\n", "\r\n"])
    lines = [env_line(dice) for _ in range(dice.randrange(4))]
    return dice.choice(["", "", "\ufeff"]) + "".join(line + ending for line in lines)


def env_case(dice):
    own = {"OWN": "own", "B": None, "SEEN": "${A} $PW ${COMPOSE_PROJECT_NAME}"}
    service = {"env_file": ["first.env", "second.env"], "environment": dict(dice.sample(sorted(own.items()), 2))}
    return service, {name: env_file(dice) for name in (".env", "first.env", "second.env")}


def command_case(dice):
    forms = ["{}", "{}", "'{}'", '"{}"', '"{} && b"', "`{}`", "$$({})"]
    line = "".join(dice.choice(forms).format(pieces(dice, SHELL)) for _ in range(4))
    return {"command": "run " + line}, {}


def theirs(folder):
    command = [os.environ["TEST_COMPOSE"], "--project-name", "oracle", "config", "--format", "json"]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, env=VARIABLES, check=False)
    if result.returncode:
        return None
    service = json.loads(result.stdout.replace("$$", "$"))["services"]["default"]
    environment = {name: value for name, value in service.get("environment", {}).items() if value is not None}
    return environment, service["command"]


def ours(folder):
    try:
        container = compose.read(File((folder / "compose.yaml").read_text(), folder, VARIABLES, "oracle"))
    except ValueError as error:
        return error
    return dict(container.env), container.cmd and list(container.cmd)


@pytest.mark.parametrize("case", [env_case, command_case])
def test_random_text_that_compose_accepts_is_read_alike(tmp_path, case):
    dice = random.Random(SEED)
    accepted, different = 0, []
    for _ in range(CASES):
        service, files = case(dice)
        files["compose.yaml"] = json.dumps({"services": {"default": {"image": "app", **service}}}, ensure_ascii=False)
        for name, text in files.items():
            (tmp_path / name).write_bytes(text.encode())
        expected, found = theirs(tmp_path), ours(tmp_path)
        accepted += bool(expected)
        if expected and found != expected:
            different.append(f"{files}\n  Compose: {expected}\n  we:      {found}")
    print(f"Compose accepts {accepted} of {CASES}", *sorted(different, key=len)[:8], sep="\n")
    assert len(different) == 0
    assert accepted > CASES / 2
