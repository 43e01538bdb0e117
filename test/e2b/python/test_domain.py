"""Any version of the SDK with only E2B_DOMAIN and E2B_API_KEY, against a class of `init --e2b --full-root`."""

import os

import e2b
import e2b_code_interpreter
import pytest
from support import PATIENCE

SDK = e2b_code_interpreter


@pytest.fixture(scope="module")
def sandbox(sdk):
    assert sorted(name for name in os.environ if name.startswith("E2B_")) == ["E2B_API_KEY", "E2B_DOMAIN"]
    created = sdk.Sandbox.create(envs={"PATH": "/opt/node/bin:/bin"}, request_timeout=PATIENCE)  # the newest Node
    yield created
    created.kill()


def test_commands_and_files(sdk, sandbox):
    sandbox.files.write("/app/a.txt", "text")
    connected = sdk.Sandbox.connect(sandbox.sandbox_id)
    assert connected.files.read("/app/a.txt") == "text"
    said = connected.commands.run("stat -c %U /app /app/a.txt; echo $E2B_SANDBOX_ID").stdout
    assert said.split() == ["user", "user", sandbox.sandbox_id]


@pytest.mark.parametrize(
    ("language", "define", "use", "fail", "error"),
    [
        (None, "x = 6", "print(x * 7)", "1 / 0", "ZeroDivisionError"),
        ("bash", "x=6", "echo $((x * 7))", "exit 1", "ExitStatus"),
        ("js", "const x = 6", "console.log(x * 7)", "null.x", "TypeError"),
        ("ts", "const y: number = 6", "console.log(y! * 7)", "const z: = 1", "SyntaxError"),
    ],
)
def test_code(sandbox, language, define, use, fail, error):
    assert sandbox.run_code(define, language=language).logs.stderr == []
    assert sandbox.run_code(fail, language=language).error.name == error
    assert "".join(sandbox.run_code(use, language=language).logs.stdout) == "42\n"


def test_a_command_of_a_killed_sandbox(sdk):
    killed = sdk.Sandbox.create(request_timeout=PATIENCE)
    command = killed.commands.run("sleep 600", background=True, timeout=0)
    killed.kill()
    with pytest.raises(e2b.TimeoutException, match="sandbox was killed"):
        command.wait()
