"""deepagents completes a task through langchain-e2b, and that backend passes the suite of langchain-tests."""

import pytest
from deepagents import create_deep_agent
from e2b import AsyncSandbox, Sandbox
from langchain_core.language_models.fake_chat_models import GenericFakeChatModel
from langchain_core.messages import AIMessage, ToolMessage
from langchain_e2b import AsyncE2BSandbox, E2BSandbox
from langchain_tests.integration_tests import SandboxIntegrationTests
from support import PATIENCE

SCRIPT = "/home/user/total.py"
STEPS = [
    ("write_file", {"file_path": SCRIPT, "content": "print('total', max([150, 200]))\n"}),
    ("execute", {"command": "python3 total.py"}),
    ("grep", {"pattern": "max(", "path": "/home/user"}),
    ("edit_file", {"file_path": SCRIPT, "old_string": "max", "new_string": "sum"}),
    ("read_file", {"file_path": SCRIPT}),
    ("execute", {"command": "python3 total.py"}),
]
TASK = {"messages": [{"role": "user", "content": "Fix total.py"}]}


class ScriptedModel(GenericFakeChatModel):
    def bind_tools(self, *_args, **_options):
        return self


def agent_for(backend):
    calls = [{"name": name, "args": args, "id": f"call-{i}"} for i, (name, args) in enumerate(STEPS)]
    messages = [*(AIMessage("", tool_calls=[call]) for call in calls), "Fixed."]
    return create_deep_agent(ScriptedModel(messages=iter(messages)), backend=backend)


def check(result):
    _, before, found, _, text, after = (each.text for each in result["messages"] if isinstance(each, ToolMessage))
    assert "total 200" in before
    assert SCRIPT in found
    assert "sum([150, 200])" in text
    assert "total 350" in after


def test_an_agent_fixes_a_script():
    with Sandbox.create(request_timeout=PATIENCE) as sandbox:
        check(agent_for(E2BSandbox(sandbox=sandbox)).invoke(TASK))


async def test_an_async_agent_fixes_a_script():
    async with await AsyncSandbox.create(request_timeout=PATIENCE) as sandbox:
        check(await agent_for(AsyncE2BSandbox(sandbox=sandbox)).ainvoke(TASK))


class TestLangChainsSuite(SandboxIntegrationTests):
    @pytest.fixture(scope="class")
    def sandbox(self):
        with Sandbox.create(timeout=900, request_timeout=PATIENCE) as sandbox:
            yield E2BSandbox(sandbox=sandbox)
