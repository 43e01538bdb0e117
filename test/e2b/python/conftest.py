"""Runs a test twice: with the blocking SDK, and with the asyncio one."""

import asyncio
import inspect
import threading

import pytest


class Awaited:
    """Wraps a class or an object of the asyncio SDK, and waits for each of its coroutines on a loop in another
    thread.
    """

    def __init__(self, wrapped, loop):
        self.wrapped = wrapped
        self.loop = loop

    def __getattr__(self, name):
        return self.wrap(getattr(self.wrapped, name))

    def __call__(self, *args, **options):
        async def call():
            result = self.wrapped(*args, **options)
            return await result if inspect.isawaitable(result) else result

        return self.wrap(asyncio.run_coroutine_threadsafe(call(), self.loop).result())

    def __iter__(self):
        async def collect():
            return [item async for item in self.wrapped]

        return iter(Awaited(collect, self.loop)())

    def wrap(self, value):
        is_async = "async" in (type(value).__module__ + type(value).__name__).lower()
        return Awaited(value, self.loop) if is_async or callable(value) else value


class Flavor:
    """The classes of a module in one flavor: sdk.Sandbox is its Sandbox, or its AsyncSandbox."""

    def __init__(self, module, loop=None):
        self.module = module
        self.loop = loop
        self.is_async = loop is not None

    def __getattr__(self, name):
        if self.is_async:
            return Awaited(getattr(self.module, "Async" + name), self.loop)
        return getattr(self.module, name)


@pytest.fixture(scope="module", params=["sync", "async"])
def sdk(request):
    """The module that a test file names as SDK."""
    if request.param == "sync":
        yield Flavor(request.module.SDK)
        return
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    yield Flavor(request.module.SDK, loop)
    loop.call_soon_threadsafe(loop.stop)
