"""OpenAI's Agents SDK completes a task through its own E2B provider."""

import io
from pathlib import Path

import pytest
from agents import RunConfig, Runner, ToolCallOutputItem
from agents.extensions.sandbox.e2b import E2BSandboxClient, E2BSandboxClientOptions
from agents.sandbox import Manifest, SandboxAgent, SandboxRunConfig
from agents.sandbox.capabilities import Shell
from agents.sandbox.entries import File
from agents.testing import ScriptedModel, assistant_message, function_call

SCRIPT = b"print('total', max([150, 200]))"


@pytest.mark.parametrize("sandbox_type", ["e2b", "e2b_code_interpreter"])
async def test_an_agent_fixes_a_script(sandbox_type):
    steps = ["python3 total.py", "sed -i s/max/sum/ total.py", "python3 total.py"]
    # A command that outlasts yield_time_ms would answer before it has printed.
    calls = [
        [function_call("exec_command", {"cmd": step, "yield_time_ms": 30_000}, call_id=f"call-{i}")]
        for i, step in enumerate(steps)
    ]
    model = ScriptedModel([*calls, [assistant_message("Fixed.")]])
    manifest = Manifest(entries={"total.py": File(content=SCRIPT)})
    agent = SandboxAgent(name="Fixer", model=model, default_manifest=manifest, capabilities=[Shell()])
    sandbox = SandboxRunConfig(client=E2BSandboxClient(), options=E2BSandboxClientOptions(sandbox_type))

    result = await Runner.run(agent, "Fix total.py", run_config=RunConfig(sandbox=sandbox, tracing_disabled=True))

    before, _, after = (item.output for item in result.new_items if isinstance(item, ToolCallOutputItem))
    assert "total 200" in before
    assert "total 350" in after
    assert result.final_output == "Fixed."


async def test_a_session_is_paused_and_resumed_with_its_files():
    client = E2BSandboxClient()
    options = E2BSandboxClientOptions("e2b", pause_on_exit=True)
    async with await client.create(manifest=Manifest(root="/home/user"), options=options) as session:
        await session.write(Path("total.py"), io.BytesIO(SCRIPT))

    async with await client.resume(session.state) as resumed:
        assert resumed.state.sandbox_id == session.state.sandbox_id
        assert (await resumed.exec("python3 total.py")).stdout == b"total 200\n"
