"""Calls clean up however they are cancelled, even if their event loop ends right afterwards."""

import asyncio
import itertools
import os
import tarfile
import tempfile
import threading
from contextlib import suppress
from unittest import mock

import anyio
from omnia_sandboxes import AsyncSandbox, Client, Sandbox

from .test_create import HANG, START, events, ok, refusal
from .test_snapshots import CONFIRMED, ByAction, Case

RELEASE = "mcp"


async def by_anyio(call, ready):
    """A cancel scope cancels every await, and not only the first."""
    async with anyio.create_task_group() as group:
        group.start_soon(call)
        await ready()
        group.cancel_scope.cancel()


async def repeatedly(call, ready):
    task = asyncio.create_task(call())
    await ready()
    while task.cancel():
        await asyncio.sleep(0)
    assert task.cancelled(), task


async def with_all_other_tasks(call, ready):
    """The handler of a signal does this, and so does the end of asyncio.run."""
    task = asyncio.create_task(call())
    await ready()
    for _ in range(10):
        for other in asyncio.all_tasks() - {asyncio.current_task()}:
            other.cancel()
        await asyncio.sleep(0)
    await asyncio.wait([task])
    assert task.cancelled(), task


class StalledArchive(ByAction):
    def do_GET(self):
        entry = tarfile.TarInfo("large")
        entry.size = 1 << 30
        self.send_response(200)
        self.end_headers()
        self.wfile.write(entry.tobuf() + bytes(32 << 20))  # This is more than the buffers hold, so unpacking has begun.
        self.server.hanging.set()
        self.rfile.read(1)


class Cancellation(Case):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch("omnia_sandboxes._acquire.IN_FLIGHT_SECONDS", 0))
        self.enterContext(mock.patch("omnia_sandboxes._blocking.CLEANUP_SECONDS", 120))
        self.sandbox = AsyncSandbox(self.source)

    async def hanging(self):
        self.assertTrue(await asyncio.to_thread(self.server.hanging.wait, 120))

    def check(self, call, answers, least):
        """Cancels the call in each way once a request hangs, and expects at least so many requests of each action."""
        for cancel in (by_anyio, repeatedly, with_all_other_tasks):
            with self.subTest(cancel.__name__):
                self.script(**{action: list(scripted) for action, scripted in answers.items()})
                asyncio.run(cancel(call, self.hanging))
                for action, count in least.items():
                    self.assertGreaterEqual(self.actions().count(action), count, action)

    async def use_in_a_block(self):
        async with self.sandbox:
            await self.sandbox.get_info()

    def test_a_block_in_an_expired_scope_releases_its_sandbox(self):
        async def main(awaits):
            with anyio.move_on_after(0) as scope:
                async with self.sandbox:
                    if awaits:
                        await anyio.sleep_forever()
            return scope.cancelled_caught

        for awaits in (True, False):
            self.script()
            self.assertTrue(anyio.run(main, awaits))
            self.assertEqual([action for action in self.actions() if action != "info"], [RELEASE])

    def test_a_cancelled_block_releases_its_sandbox(self):
        self.check(self.use_in_a_block, {"info": [HANG]}, {RELEASE: 1})

    def test_a_release_that_is_cancelled_is_repeated(self):
        self.check(self.use_in_a_block, {RELEASE: [HANG]}, {RELEASE: 2})

    def test_a_refused_release_does_not_hide_the_cancellation(self):
        self.check(self.use_in_a_block, {"info": [HANG], RELEASE: [refusal(403, "Forbidden")]}, {RELEASE: 1})

    def test_kill_works_in_a_finally_clause(self):
        async def use():
            try:
                await self.sandbox.get_info()
            finally:
                await self.sandbox.kill(now=True)

        self.check(use, {"info": [HANG]}, {"end": 1})

    def test_create_ends_its_sandbox(self):
        self.check(lambda: AsyncSandbox.create("agent", client=self.client), {"acquire": [HANG]}, {"end": 2})

    def test_create_group_ends_the_new_group_of_a_named_session(self):
        def create():
            return AsyncSandbox.create_group("agent", {"app": {}}, "named", client=self.client)

        self.check(create, {"info": [refusal(410, "SandboxEnded")], "acquire": [HANG]}, {"end": 2})

    def test_snapshot_deletes_its_snapshot(self):
        self.check(self.sandbox.snapshot, {"snapshot": [HANG]}, {"delete-snapshot": 2})

    def test_fork_ends_its_sandboxes_and_deletes_its_snapshot(self):
        self.check(lambda: self.sandbox.fork(2), {"acquire": [CONFIRMED, HANG]}, {"end": 4, "delete-snapshot": 1})

    def test_a_command_without_a_timeout_is_killed_even_before_its_pid_is_known(self):
        for answers in ([HANG, ok()], [events(START), HANG, ok()]):
            self.check(
                lambda: self.sandbox.commands.run("sleep inf", timeout=0),
                {"process.Process": answers},
                {"process.Process": len(answers)},
            )
            self.assertEqual(self.server.requests[-1][1], "/process.Process/SendSignal")

    def test_a_download_leaves_no_partial_file(self):
        self.server.RequestHandlerClass = StalledArchive

        async def download():
            with tempfile.TemporaryDirectory() as folder:
                try:
                    await self.sandbox.files.download("folder", folder)
                finally:
                    self.assertEqual(os.listdir(folder), [])

        stat = ok(entry={"type": "FILE_TYPE_DIRECTORY", "mode": 0o755})
        self.check(download, {"filesystem.Filesystem": [stat]}, {})

    def test_a_release_that_hangs_is_given_up(self):
        unblock = threading.Event()
        self.addCleanup(unblock.set)
        self.client._credential = lambda: unblock.wait() and "secret"

        async def main():
            with anyio.move_on_after(0) as scope:
                await self.use_in_a_block()
            return scope.cancelled_caught

        with mock.patch("omnia_sandboxes._blocking.CLEANUP_SECONDS", 0.01):
            self.assertTrue(anyio.run(main))

    def test_a_blocking_release_survives_repeated_ctrl_c(self):
        token = mock.Mock(return_value="secret")
        client = Client(self.client._url, token=token, namespace="team")
        with suppress(KeyboardInterrupt), Sandbox.create("agent", client=client):
            self.script()
            token.side_effect = itertools.chain([KeyboardInterrupt] * 3, itertools.repeat("secret"))
        self.assertEqual(self.actions(), ["info", RELEASE])
