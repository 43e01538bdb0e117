"""The blocking classes work wherever a program may call them, although they use an event loop.

Each test is a process.
"""

import signal
import subprocess
import sys
import textwrap
import unittest

START = """
import asyncio, atexit, gc, os, threading
from omnia_sandboxes import AsyncSandbox, Client, Sandbox

# With a host name, each new connection needs a lookup.
client = Client(os.environ["OMNIA_SANDBOX_GATEWAY"].replace("127.0.0.1", "localhost"))
sandbox = Sandbox.create("agent", client=client)

def say(text):
    print(sandbox.commands.run(["echo", text]).stdout, end="", flush=True)
"""


def start(code, prelude=""):
    command = [sys.executable, "-W", "error::RuntimeWarning", "-c", prelude + START + textwrap.dedent(code)]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


class Case(unittest.TestCase):
    prelude = ""

    def check(self, code, expected):
        """The output includes warnings and what asyncio logs."""
        with start(code, self.prelude) as program:
            try:
                self.assertEqual((program.communicate(timeout=120)[0], program.returncode), (expected, 0))
            finally:
                program.kill()


class Programs(Case):
    def test_in_an_exit_handler(self):
        self.check("atexit.register(say, 'late')", "late\n")

    def test_asyncio_in_an_exit_handler(self):
        self.check(
            """
            async def late():
                print((await AsyncSandbox(sandbox).commands.run("echo late")).stdout, end="")
            atexit.register(lambda: asyncio.run(late()))
        """,
            "late\n",
        )

    def test_in_a_destructor_at_the_exit(self):
        self.check(
            """
            class Environment:
                def __del__(self):
                    self.sandbox.files.write("destroyed", "yes")
                    os.write(1, self.sandbox.files.read("destroyed").encode())
            environment = Environment()
            environment.sandbox = sandbox
        """,
            "yes",
        )

    def test_in_a_destructor_that_runs_in_the_event_loop(self):
        self.check(
            """
            from omnia_sandboxes._blocking import wait
            class Environment:
                def __del__(self):
                    say("collected")
            async def collect():
                Environment()
            wait(collect())
        """,
            "collected\n",
        )

    def test_in_a_forked_process(self):
        self.check(
            """
            import warnings
            warnings.simplefilter("ignore", DeprecationWarning)
            say("before")
            if os.fork() == 0:
                say("child")
                os._exit(0)
            os.wait()
            say("parent")
        """,
            "before\nchild\nparent\n",
        )

    def test_in_a_running_event_loop(self):
        self.check(
            """
            async def main():
                say("as in a notebook")
            asyncio.run(main())
        """,
            "as in a notebook\n",
        )

    def test_a_callback_runs_in_the_callers_thread_and_may_raise_anything(self):
        self.check(
            """
            sandbox.commands.run("echo", on_stdout=lambda _: print(threading.current_thread().name))
            for error in (SystemExit, StopIteration, KeyError):
                def fail(_):
                    raise error
                try:
                    sandbox.commands.run("echo", on_stdout=fail)
                except error:
                    say(error.__name__)
        """,
            "MainThread\nSystemExit\nStopIteration\nKeyError\n",
        )

    def test_an_async_sandbox_serves_several_event_loops_and_needs_no_closing(self):
        self.check(
            """
            shared = asyncio.run(AsyncSandbox.connect("agent", sandbox.session))
            for run in (asyncio.run, asyncio.run, asyncio.new_event_loop().run_until_complete):
                print(run(shared.commands.run("echo again")).stdout, end="")
        """,
            "again\n" * 3,
        )

    def test_a_subclass_is_created_and_its_kill_is_used(self):
        self.check(
            """
            class Own(AsyncSandbox):
                async def kill(self, now=False):
                    print("own kill")
            async def main():
                async with await Own.connect("agent", sandbox.session):
                    pass
            asyncio.run(main())
        """,
            "own kill\n",
        )

    def test_ctrl_c_just_after_a_callback_leaves_the_loop_running(self):
        self.check(
            """
            import sys

            def interrupt_at(step):
                def count(_frame, event, _arg):
                    nonlocal step
                    step -= event in ("call", "c_return")  # where Python looks for signals
                    if step < 0:
                        raise KeyboardInterrupt
                sys.setprofile(count)

            for step in range(8):
                try:
                    sandbox.commands.run("echo", on_stdout=lambda _: interrupt_at(step))
                except KeyboardInterrupt:
                    pass
                sys.setprofile(None)
            say("alive")
        """,
            "alive\n",
        )

    def test_ctrl_c_kills_the_command(self):
        with start("""
            # A shell's background job ignores SIGINT, and its children inherit that.
            import signal
            signal.signal(signal.SIGINT, signal.default_int_handler)
            try:
                command = "echo $$ >pid; echo begun; exec tail -f /dev/null"
                sandbox.commands.run(command, on_stdout=lambda text: os.write(1, text.encode()))
            except KeyboardInterrupt:
                print(sandbox.commands.run("while kill -0 $(cat pid); do sleep 0.02; done").timed_out)
        """) as program:
            self.assertEqual(program.stdout.readline(), "begun\n")
            program.send_signal(signal.SIGINT)
            self.assertEqual(program.communicate(timeout=120)[0], "False\n")
