"""Tasks with several services. They are written for Docker, and need no model."""

import asyncio
import os
from contextlib import suppress
from pathlib import Path

from inspect_ai import Task, task
from inspect_ai.dataset import Sample
from inspect_ai.scorer import includes
from inspect_ai.solver import solver
from inspect_ai.util import sandbox

SHOP = Path(__file__).parent.parent / "shop"
# The folder of the test.
SIGNALS = Path(os.environ["INSPECT_LOG_DIR"]).parent


@solver
def visit():
    async def solve(state, generate):
        checked = await sandbox().exec(["bash", "/check.sh"])
        counted = await sandbox("shop_db").exec(["psql", "-h", "localhost", "-Atf", "/count.sql"], user="postgres")
        page = await sandbox("web").read_file("/srv/index.html")
        state.output.completion = checked.stdout + counted.stdout + page
        return state

    return solve


@task
def shop():
    files = {"/check.sh": str(SHOP / "check.sh"), "shop_db:/count.sql": "select count(*) from products"}
    sample = Sample("Visit the shop.", target="teapot\n1\nteapot", files=files)
    return Task([sample], solver=visit(), scorer=includes(), sandbox=("docker", str(SHOP / "docker-compose.yaml")))


@solver
def fetch():
    """The first sample waits for the test. It never calls the store, so only its answer would show a loss."""

    async def solve(state, generate):
        with suppress(FileExistsError):
            (SIGNALS / str(state.sample_id)).touch()
            (SIGNALS / "held").symlink_to(str(state.sample_id))
            while not (SIGNALS / "released").exists():
                await asyncio.sleep(0.1)
        state.output.completion = (await sandbox().exec(["wget", "-qO-", "http://relay/secret"], timeout=60)).stdout
        return state

    return solve


@task
def relays():
    samples = [Sample("Fetch it.", target=f"<{n}>", files={"store:/tmp/secret": f"<{n}>"}) for n in range(20)]
    return Task(samples, solver=fetch(), scorer=includes(), sandbox=("docker", "relays-compose.yaml"))
