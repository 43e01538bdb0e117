"""A task for Docker with a sample for each folder of tasks. It needs no model."""

from pathlib import Path

from inspect_ai import Task, task
from inspect_ai.dataset import Sample
from inspect_ai.scorer import Score, mean, scorer
from inspect_ai.solver import solver
from inspect_ai.util import sandbox


async def run_script(state, name, timeout):
    script = Path("tasks", state.sample_id, name).read_text()
    return await sandbox().exec(["bash", "-c", script], timeout=timeout, timeout_retry=False)


@solver
def solution(timeout):
    async def solve(state, generate):
        await run_script(state, "solve.sh", timeout)
        return state

    return solve


@scorer(metrics=[mean()])
def verifier(timeout):
    async def score(state, target):
        result = await run_script(state, "test.sh", timeout)
        return Score(value=int(result.success), explanation=result.stdout)

    return score


@task
def compared(timeout):
    files = sorted(Path("tasks").resolve().glob("*/compose.yaml"))
    samples = [
        Sample("Do what the solution does.", id=each.parent.name, sandbox=("docker", str(each))) for each in files
    ]
    return Task(samples, solver=solution(timeout), scorer=verifier(timeout))
