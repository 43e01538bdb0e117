"""Inspect's own checks of a provider, as root and as another user."""

import os
from collections.abc import AsyncIterator
from typing import Any

import pytest
from inspect_ai.util import ExecResult, SandboxEnvironment
from inspect_ai.util._sandbox import self_check
from inspect_ai.util._sandbox.docker import compose
from inspect_ai.util._sandbox.docker.docker import DockerSandboxEnvironment
from inspect_ai.util._sandbox.docker.util import ComposeProject
from inspect_ai.util._sandbox.self_check import *  # noqa: F403
from omnia_sandboxes.inspect_ai import OmniaConfig
from support import started

pytestmark = pytest.mark.anyio

FOLDER = "/tmp"
# Root may read and write any file. The last test shows that Inspect's Docker provider fails these too.
FAIL_FOR_ROOT = [
    "test_read_file_not_allowed",
    "test_write_text_file_without_permissions",
    "test_write_binary_file_without_permissions",
]


@pytest.fixture(scope="module", params=["root", "app"])
def user(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
async def shared(user: str) -> AsyncIterator[SandboxEnvironment]:
    config = OmniaConfig(image=os.environ["TEST_IMAGE_DEBIAN"], user=user, working_dir=FOLDER)
    async with started(config) as environment:
        assert (await environment.exec(["whoami"])).stdout == user + "\n"
        yield environment


@pytest.fixture
def sandbox_env(request: pytest.FixtureRequest, shared: SandboxEnvironment, user: str) -> SandboxEnvironment:
    if user == "root" and request.node.originalname in FAIL_FOR_ROOT:
        request.applymarker(pytest.mark.xfail(reason="root ignores modes", raises=AssertionError, strict=True))
    return shared


@pytest.mark.parametrize("check", FAIL_FOR_ROOT)
async def test_dockers_provider_fails_the_same_checks_only_for_root(
    shared: SandboxEnvironment,
    user: str,
    check: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The test cluster has no Docker, so what that provider passes to docker compose exec runs in the sandbox."""

    async def compose_exec(arguments: list[str], input: Any = None, text: bool = True, **_: object) -> ExecResult[Any]:
        service = arguments.index("service")
        result = await shared.exec(arguments[service + 1 :], input, arguments[arguments.index("--workdir") + 1])
        if text:
            return result
        return ExecResult(result.success, result.returncode, result.stdout.encode(), result.stderr.encode())

    monkeypatch.setattr(compose, "compose_command", compose_exec)
    docker = DockerSandboxEnvironment("service", ComposeProject("project", None, None, None, None), FOLDER)
    if user == "root":
        with pytest.raises(AssertionError, match="Expected exception PermissionError but no exception was raised"):
            await getattr(self_check, check)(docker)
    else:
        await getattr(self_check, check)(docker)
