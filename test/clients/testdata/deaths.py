"""The sandbox's container dies, as it does when the kernel kills it for memory."""

import unittest
from contextlib import suppress

from omnia_sandboxes import Interrupted, Lost, Sandbox, SandboxError

# SIGQUIT ends the tool server at once, and with it the container.
DIE = "kill -QUIT 1; sleep 600"
RESTARTED = "sandbox was restarted.*All processes from before are gone"


class Deaths(unittest.TestCase):
    def setUp(self):
        self.sandbox = self.enterContext(Sandbox.create("my-agent"))

    def test_code_that_runs_and_the_code_after_it(self):
        self.sandbox.run_code("x = 1")

        def die(_):
            with suppress(Interrupted):
                self.sandbox.commands.run(DIE)

        died = self.sandbox.run_code("import time; print(end='begun', flush=True); time.sleep(600)", on_stdout=die)
        self.assertEqual(died.error.name, "ContextDied")
        self.assertRegex(died.error.value, RESTARTED)

        self.assertRaisesRegex(Lost, RESTARTED, self.sandbox.run_code, "x = 2")
        after = self.sandbox.run_code("x")
        self.assertEqual((after.error.name, after.stderr), ("NameError", ""))
        self.assertRegex(after.notice, RESTARTED)
        self.assertIsNone(self.sandbox.run_code("1").notice)
        self.assertIsNone(self.sandbox.commands.run("true").notice)

    def test_processes_that_ran_and_the_process_after_them(self):
        unwatched = self.sandbox.commands.run("sleep 600", background=True)
        context = self.sandbox.code_contexts.create()
        for call in (
            lambda: self.sandbox.commands.run(DIE, timeout=0),
            lambda: self.sandbox.files.exists("."),
            unwatched.wait,
            lambda: unwatched.send_stdin("input"),
            lambda: self.sandbox.run_code("1", context=context),
        ):
            with self.assertRaisesRegex(SandboxError, RESTARTED):
                call()

        self.assertRegex(self.sandbox.commands.run("true", timeout=0).notice, RESTARTED)
        self.assertIsNone(self.sandbox.commands.run("true", timeout=0).notice)

    def test_a_command_that_runs_and_the_command_after_it(self):
        with self.assertRaisesRegex(Interrupted, RESTARTED):
            self.sandbox.commands.run(DIE)
        self.assertRaisesRegex(Lost, RESTARTED, self.sandbox.call, "run_command", {"command": "touch missing"})
        with self.assertRaisesRegex(FileNotFoundError, RESTARTED):
            self.sandbox.files.read("missing")
        self.assertRegex(self.sandbox.commands.run("true").notice, RESTARTED)
        self.assertIsNone(self.sandbox.commands.run("true").notice)
