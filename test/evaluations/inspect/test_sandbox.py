"""A sandbox is what its task has asked for, or it is not used."""

import os
import platform
from pathlib import Path

import pytest
from inspect_ai.util import SandboxUserUnsupportedError
from omnia_sandboxes import SandboxError
from omnia_sandboxes.inspect_ai import Healthcheck, OmniaConfig
from support import reaches_mirror, sandboxes, started

pytestmark = pytest.mark.anyio

# It grows slowly enough for the tool server to kill it before the kernel kills the container.
EXHAUST_MEMORY = ["python3", "-c", "import time\nheld = []\nwhile True: held.append(b'x' * 2**22); time.sleep(0.01)"]


async def test_a_compose_file_is_honoured() -> None:
    Path("compose.yaml").write_text("""
        services:
          default:
            image: ${SAMPLE_METADATA_IMAGE}
            user: app
            working_dir: /made/for/the/task
            environment: {GREETING: hello}
            network_mode: none
            cpus: 1.5
            mem_limit: 768m
            storage_opt: {size: 1g}
            command: sh -c 'echo $$GREETING $$(whoami) > /tmp/page; exec python3 -m http.server --directory /tmp 8000'
            healthcheck: {test: "curl --fail localhost:8000", interval: 20s}
    """)
    image = os.environ["TEST_IMAGE_REPORTS"]
    async with started("compose.yaml", image=image, __sample_id__="composed") as environment:
        [info] = sandboxes(sample="composed")
        assert (info.image, info.cpu, info.memory, info.disk, info.network) == (image, 1.5, 768, 1024, False)
        result = await environment.exec(["sh", "-c", "whoami; pwd; echo $GREETING; curl -s localhost:8000/page"])
        assert result.stdout == "app\n/made/for/the/task\nhello\nhello app\n"
        assert not await reaches_mirror(environment)
        assert (await environment.exec(EXHAUST_MEMORY)).returncode == 137, "the task's own limit gives a result"


async def test_a_kill_at_a_memory_limit_that_the_task_did_not_name_is_a_fault() -> None:
    async with started(None) as environment:
        with pytest.raises(SandboxError, match="set mem_limit"):
            await environment.exec(EXHAUST_MEMORY)


@pytest.mark.parametrize(
    ("config", "named"),
    [
        (OmniaConfig(command=("sh", "-c", "echo no database; exit 3")), "exited with 3: no database"),
        (OmniaConfig(healthcheck=Healthcheck(command=("false",), deadline=1)), "healthcheck has not passed"),
        (OmniaConfig(architecture="riscv64"), f"needs riscv64, but its sandbox runs on {platform.machine()}"),
        (OmniaConfig(user="nobody-has-this-name"), "nobody-has-this-name"),
        (OmniaConfig(image="registry.example.com/app"), "registry.example.com/app"),
    ],
    ids=["command", "healthcheck", "architecture", "user", "image"],
)
async def test_a_sandbox_that_is_not_as_asked_is_not_used(config: OmniaConfig, named: str) -> None:
    with pytest.raises((SandboxError, SandboxUserUnsupportedError), match=named):
        async with started(config, __sample_id__="unused"):
            pass
    assert sandboxes(sample="unused") == []
