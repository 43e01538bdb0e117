"""smolagents completes a task through its own E2B executor."""

import os
from pathlib import Path

from smolagents import ChatMessage, CodeAgent, LogLevel, Model, tool

QUIET = LogLevel.OFF
WHEELS = Path(os.environ["ROOT"], "bin/python-e2b-wheels")


class ScriptedModel(Model):
    def __init__(self, *steps):
        super().__init__()
        self.steps = iter(steps)

    def generate(self, *_args, **_options):
        return ChatMessage(role="assistant", content=f"Thought: Next.\n<code>\n{next(self.steps)}\n</code>")


@tool
def price(item: str) -> int:
    """Returns the price of an item.

    Args:
        item: The item's name.
    """
    return {"tea": 150, "cake": 200}[item]


def run(*steps, **options):
    """Returns the final answer, and the steps before it."""
    # The executor installs numpy and pillow with !pip. A folder stands in for the package index.
    executor = {"envs": {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": "/tmp/wheels"}}
    model = ScriptedModel(*steps)
    with CodeAgent([price], model, executor_type="e2b", executor_kwargs=executor, verbosity_level=QUIET) as agent:
        for wheel in WHEELS.iterdir():
            agent.python_executor.sandbox.files.write(f"/tmp/wheels/{wheel.name}", wheel.read_bytes())
        return agent.run("Add up the order.", **options), agent.memory.steps[1:-1]


def test_an_agent_uses_a_tool_and_recovers_from_an_error():
    answer, (failed, added) = run(
        "total = sum(price(item) for item in orders)",
        "total = sum(price(item) for item in order)\nprint('total', total)",
        "final_answer({'total': total})",
        additional_args={"order": ["tea", "cake"]},
    )
    assert "NameError" in str(failed.error)
    assert "total 350" in added.observations
    assert answer == {"total": 350}


def test_a_long_final_answer_arrives_whole():
    answer, _ = run("final_answer(list(range(100_000)))")
    assert answer == list(range(100_000))
