"""What a task causes is a result or one of Inspect's errors, and never a fault."""

import os
from collections.abc import AsyncIterator

import pytest
from inspect_ai.util import (
    SandboxEnvironment,
    SandboxTimeoutError,
    SandboxUserUnsupportedError,
    override_sandbox_output_limit,
)
from omnia_sandboxes.inspect_ai import OmniaConfig
from support import reaches_mirror, started

pytestmark = pytest.mark.anyio


@pytest.fixture(scope="module")
async def app() -> AsyncIterator[SandboxEnvironment]:
    async with started(OmniaConfig(image=os.environ["TEST_IMAGE_APP"], network=True)) as environment:
        yield environment


async def test_the_image_sets_folder_and_variables(app: SandboxEnvironment) -> None:
    await app.write_file("~/note", "a tilde is only a name")
    result = await app.exec(["sh", "-c", "pwd; echo $APP_MODE; cat /app/~/note"])
    assert result.stdout == "/app\ntest\na tilde is only a name"
    assert await reaches_mirror(app)


async def test_a_command_that_cannot_start_is_a_result(app: SandboxEnvironment) -> None:
    missing = await app.exec(["no-such-program"])
    assert missing.returncode == 127
    assert "no-such-program" in missing.stderr
    assert not (await app.exec(["true"], cwd="/no/such/folder")).success
    assert (await app.exec(["true", "x" * 200_000])).returncode == 126
    with pytest.raises(ValueError, match="embedded null byte"):
        await app.exec(["echo", "a\0b"])
    assert (await app.exec(["true"])).success


async def test_a_timeout_keeps_the_output(app: SandboxEnvironment) -> None:
    with pytest.raises(SandboxTimeoutError) as raised:
        await app.exec(["sh", "-c", "echo so far; sleep 600"], timeout=3)
    assert (raised.value.reason, raised.value.truncated_output) == ("command", "so far\n")


async def test_output_is_whole_up_to_inspects_limit(app: SandboxEnvironment) -> None:
    result = await app.exec(["sh", "-c", f"printf a; head -c {(10 << 20) - 1} /dev/zero"])
    assert (result.stdout[0], len(result.stdout)) == ("a", 10 << 20)
    with override_sandbox_output_limit(4):
        assert (await app.exec(["printf", "0123456789"])).stdout == "6789"


async def test_file_errors_are_pythons_own(app: SandboxEnvironment) -> None:
    await app.write_file("binary", b"\xff")
    with pytest.raises(UnicodeDecodeError):
        await app.read_file("binary")
    with pytest.raises(FileNotFoundError) as raised:
        await app.read_file("binary/below")
    assert raised.value.filename == "binary/below"


@pytest.mark.parametrize("user", ["nobody-has-this-name", ""])
async def test_an_unknown_user_is_unsupported(app: SandboxEnvironment, user: str) -> None:
    with pytest.raises(SandboxUserUnsupportedError):
        await app.read_file("/etc/passwd", user=user)
    with pytest.raises(SandboxUserUnsupportedError):
        await app.write_file("/tmp/unwritten", "", user=user)


async def test_a_user_may_be_a_number(app: SandboxEnvironment) -> None:
    assert (await app.exec(["whoami"], user="1001")).stdout == "agent\n"
    assert (await app.exec(["sh", "-c", "id -u; id -g"], user="4321:8765")).stdout == "4321\n8765\n"
