"""Users, sizes and the network, against a class of `kubectl sandbox init --e2b --full-root --internet --images`."""

from collections.abc import Iterator
from typing import Any

import e2b
import pytest
from support import PATIENCE

SDK = e2b


@pytest.fixture(scope="module")
def sandbox(sdk: Any) -> Iterator[Any]:
    # No egress proxy runs without a cluster, so the sandbox starts only because it gives up its network.
    created = sdk.Sandbox.create(
        allow_internet_access=False, cpu_count=2, memory_mb=2048, timeout=86_400, request_timeout=PATIENCE
    )
    yield created
    created.kill()


def test_commands_and_files_have_their_user(sandbox: Any) -> None:
    sandbox.commands.run("useradd --create-home ann", user="root")
    assert [sandbox.commands.run("whoami", user=user).stdout for user in (None, "root", "ann")] == [
        "user\n",
        "root\n",
        "ann\n",
    ]
    assert sandbox.files.write("own", "text", user="ann").path == "/home/ann/own"
    assert sandbox.files.get_info("own", user="ann").owner == "ann"
    sandbox.files.write("/root/secret", "hidden", user="root")
    with pytest.raises(e2b.SandboxException, match="(?i)permission denied"):
        sandbox.files.read("/root/secret", user="ann")


def test_the_size_is_fixed_at_creation(sandbox: Any) -> None:
    info = sandbox.get_info()
    assert (info.cpu_count, info.memory_mb) == (2, 2048)
    sandbox.connect(on_resume={"cpu_count": 2, "memory_mb": 2048})
    with pytest.raises(e2b.SandboxException, match="cannot be changed"):
        sandbox.connect(on_resume={"cpu_count": 4})


def test_a_size_beyond_the_class_is_refused(sdk: Any) -> None:
    with pytest.raises(e2b.SandboxException, match="400.*maxCPU"):
        sdk.Sandbox.create(allow_internet_access=False, cpu_count=64)
