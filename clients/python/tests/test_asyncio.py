"""AsyncSandbox is Sandbox, with await."""

import inspect
import unittest

from omnia_sandboxes import AsyncCommandHandle, AsyncSandbox, CommandHandle, Sandbox

# A generator would block the event loop, and the headers need no request.
NOT_AWAITED = ("output", "mcp_headers")


def parameters(method):
    return [(p.name, p.kind, p.default) for p in inspect.signature(method).parameters.values()]


class SameMethods(unittest.TestCase):
    def test_every_method_has_an_async_form_with_the_same_parameters(self):
        blocking = Sandbox("http://gateway.example.com/mcp/team/agent/s", "s", "")
        awaited = AsyncSandbox(blocking)
        pairs = [(Sandbox, AsyncSandbox), (CommandHandle, AsyncCommandHandle)]
        pairs += [
            (type(getattr(blocking, part)), type(getattr(awaited, part)))
            for part in ("commands", "files", "pty", "code_contexts")
        ]
        for own, other in pairs:
            for name, method in inspect.getmembers(own, inspect.isroutine):
                if not name.startswith("_") and name not in NOT_AWAITED:
                    with self.subTest(f"{own.__name__}.{name}"):
                        self.assertTrue(inspect.iscoroutinefunction(getattr(other, name)))
                        self.assertEqual(parameters(method), parameters(getattr(other, name)))
