"""An agent of Google's ADK completes a task. It writes below /home/user, and expects its commands to start there."""

from google.adk.agents import LlmAgent
from google.adk.integrations.e2b import E2BEnvironment
from google.adk.models import BaseLlm, LlmResponse
from google.adk.runners import InMemoryRunner
from google.adk.tools.environment import EnvironmentToolset
from google.genai import types

STEPS = [
    ("WriteFile", {"path": "total.py", "content": "print('total', max([150, 200]))\n"}),
    ("Execute", {"command": "python3 total.py"}),
    ("EditFile", {"path": "total.py", "old_string": "max", "new_string": "sum"}),
    ("Execute", {"command": "python3 total.py >total.txt"}),
    ("ReadFile", {"path": "total.txt"}),
]


class ScriptedModel(BaseLlm):
    parts: list

    async def generate_content_async(self, llm_request, stream=False):
        yield LlmResponse(content=types.Content(role="model", parts=[self.parts.pop(0)]))


async def test_an_agent_fixes_a_script():
    calls = [types.Part.from_function_call(name=name, args=args) for name, args in STEPS]
    model = ScriptedModel(model="scripted", parts=[*calls, types.Part(text="Fixed.")])
    agent = LlmAgent(name="coder", model=model, tools=[EnvironmentToolset(environment=E2BEnvironment())])
    async with InMemoryRunner(agent) as runner:
        events = await runner.run_debug("Fix total.py", quiet=True)
    results = [each.response for event in events for each in event.get_function_responses()]
    assert [result["status"] for result in results] == ["ok"] * len(STEPS), results
    assert "total 200" in results[1]["stdout"]
    assert "total 350" in results[4]["content"]
