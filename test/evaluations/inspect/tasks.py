"""Tasks with a scripted model, for the program inspect. A test releases a held sample by making the file released."""

import os
from collections import Counter
from collections.abc import Sequence

import anyio
from inspect_ai import Task, task
from inspect_ai.dataset import Sample
from inspect_ai.model import ChatMessage, ModelOutput, ModelUsage, get_model
from inspect_ai.scorer import CORRECT, INCORRECT, Score, Scorer, Target, accuracy, scorer
from inspect_ai.solver import TaskState, generate, use_tools
from inspect_ai.tool import bash
from inspect_ai.util import sandbox

BLOCK = "touch /tmp/busy; until [ -e /tmp/released ]; do sleep 1; done"


def say(command: str | None) -> ModelOutput:
    if command:
        output = ModelOutput.for_tool_call("script", "bash", {"command": command})
    else:
        output = ModelOutput.from_content("script", "done")
    output.usage = ModelUsage()  # Otherwise the mock would download a tokenizer.
    return output


@scorer(metrics=[accuracy()])
def answer_file() -> Scorer:
    async def score(state: TaskState, target: Target) -> Score:
        try:
            answer = (await sandbox().read_file("answer")).strip()
        except FileNotFoundError:
            answer = "none"
        return Score(value=CORRECT if answer == target.text else INCORRECT, answer=answer)

    return score


@task
def sums(
    count: int,
    held_in_command: Sequence[str] = (),
    held_between_calls: int | None = None,
    compose: str | None = None,
) -> Task:
    """Sample n must answer 3n, from files of two earlier calls.

    The model gets every fifth wrong, and skips every seventh. A held sample's first attempt stops in or after its
    first call.
    """
    attempts: Counter[int] = Counter()

    async def script(messages: list[ChatMessage], *_: object) -> ModelOutput:
        n = int(messages[0].text)
        turn = sum(message.role == "assistant" for message in messages)
        attempts[n] += turn == 0
        first = f"echo {n} > first"
        if attempts[n] == 1 and str(n) in held_in_command:
            first += f"; {BLOCK}"
        if attempts[n] == 1 and n == held_between_calls:
            first += "; touch /tmp/busy"
            while turn == 1 and not os.path.exists("released"):
                await anyio.sleep(0.2)
        second = f"echo {2 * n + (n % 5 == 0)} > second"
        last = "true" if n % 7 == 0 else "echo $(( $(cat first) + $(cat second) )) > answer"
        return say([first, second, last, None][turn])

    return Task(
        dataset=[Sample(id=n, input=str(n), target=str(3 * n)) for n in range(1, count + 1)],
        solver=[use_tools(bash()), generate()],
        scorer=answer_file(),
        model=get_model("mockllm/model", custom_outputs=script),
        sandbox=("docker", compose) if compose else "docker",
    )
