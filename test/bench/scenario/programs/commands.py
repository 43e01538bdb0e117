"""Runs commands with the Python package, as the lines of its input say. See program.go."""

import asyncio
import sys
import threading

from omnia_sandboxes import AsyncSandbox, Sandbox

runtime, *sessions = sys.argv[1:]
sandbox = Sandbox.create(runtime, sessions[0])


def run_one() -> str:
    sandbox.commands.run(["true"])
    return ""


async def run_at_once(count: int) -> str:
    """Returns how many threads the process has had at most."""
    sandboxes = [await AsyncSandbox.create(runtime, session) for session in sessions]
    calls = asyncio.gather(*(sandboxes[i % len(sandboxes)].commands.run(["sleep", "2"]) for i in range(count)))
    threads = 0
    while not calls.done():
        threads = max(threads, threading.active_count())
        await asyncio.wait([calls], timeout=0.02)
    assert all(result.exit_code == 0 for result in calls.result())
    return str(threads)


print(flush=True)
for line in sys.stdin:
    count = int(line)
    print(run_one() if count == 1 else asyncio.run(run_at_once(count)), flush=True)
