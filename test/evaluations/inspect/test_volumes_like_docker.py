"""The class has a writable volume at /usr/sbin/shared. In the image, /sbin is a link to /usr/sbin."""

import os

import pytest
from omnia_sandboxes import SandboxError
from support import started


def compose_file(folder, keys):
    image = os.environ["TEST_IMAGE_DEBIAN"]
    (folder / "compose.yaml").write_text(f"services: {{default: {{image: {image}, network_mode: none, {keys}}}}}")
    return str(folder / "compose.yaml")


@pytest.mark.anyio
@pytest.mark.parametrize(
    "keys",
    ["tmpfs: /usr", "tmpfs: //usr/sbin/shared", "tmpfs: /sbin/shared/set", "working_dir: /sbin/shared/new/folder"],
)
async def test_a_task_cannot_empty_or_fill_it(tmp_path, keys):
    with pytest.raises(SandboxError, match="overlaps the class's volume at /usr/sbin/shared"):
        async with started(compose_file(tmp_path, keys)):
            pass


@pytest.mark.anyio
async def test_a_task_beside_it_reads_it(tmp_path):
    async with started(compose_file(tmp_path, "tmpfs: /usr/sbin/shared2, working_dir: /usr")) as environment:
        assert await environment.read_file("sbin/shared/set/train.csv") == "1,2,3\n"
