"""Starts three sandboxes, or ends them, as the lines of its input say. See program.go."""

import asyncio
import sys

from omnia_sandboxes import AsyncSandbox, Sandbox

runtime = sys.argv[1]
METADATA = {"bench": "groups"}
MEMBERS = {"a": {}, "b": {}, "c": {}}


async def start(as_group: bool) -> None:
    if as_group:
        sandboxes = (await AsyncSandbox.create_group(runtime, MEMBERS, metadata=METADATA)).values()
    else:
        sandboxes = await asyncio.gather(*(AsyncSandbox.create(runtime, metadata=METADATA) for _ in MEMBERS))
    results = await asyncio.gather(*(sandbox.commands.run("true") for sandbox in sandboxes))
    assert all(result.exit_code == 0 for result in results)


print(flush=True)
for line in sys.stdin:
    if line == "end\n":
        Sandbox.kill_all(runtime, metadata=METADATA)
    else:
        asyncio.run(start(line == "group\n"))
    print(flush=True)
