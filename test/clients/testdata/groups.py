"""What create_group leaves in a named session if it fails. The runtime has no capacity for a pair."""

import asyncio
import unittest

from omnia_sandboxes import AsyncSandbox, NotReady, SandboxError

PAIR = {"app": {}, "db": {}}


async def members(session):
    return {(each.instance, each.created_at) for each in await AsyncSandbox.list("my-agent") if each.session == session}


class Groups(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        await AsyncSandbox.create("my-agent", "takes-the-capacity")

    async def test_a_timeout_withdraws_a_new_group(self):
        with self.assertRaises(NotReady):
            await AsyncSandbox.create_group("my-agent", PAIR, "new", timeout=1)
        self.assertEqual(await members("new"), set())

    async def test_a_failure_spares_the_group_of_another_call(self):
        first = asyncio.create_task(AsyncSandbox.create_group("my-agent", PAIR, "shared"))
        self.addCleanup(first.cancel)
        while len(before := await members("shared")) < len(PAIR):
            await asyncio.sleep(0.02)
        with self.assertRaises(NotReady):
            await AsyncSandbox.create_group("my-agent", PAIR, "shared", timeout=1)
        with self.assertRaises(SandboxError):
            await AsyncSandbox.create_group("my-agent", {"web": {}, "db": {}}, "shared")
        self.assertEqual(await members("shared"), before)
