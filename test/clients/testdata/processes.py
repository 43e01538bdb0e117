"""Background processes: their output, long command lines, and what they leave running."""

import asyncio
import unittest
import uuid
from unittest import mock

from omnia_sandboxes import AsyncSandbox, Sandbox, ToolError

# This is more than the sandbox keeps, and less than a result does.
NUMBERS = "".join(f"{number}\n" for number in range(1, 130001))


class Processes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = cls.enterClassContext(Sandbox.create("my-agent"))
        cls.commands = cls.sandbox.commands

    def finished(self, start, command, **options):
        """Starts a command, and returns its handle once it has written all its output."""
        mark = uuid.uuid4()
        handle = start(f"{command}; touch {mark}", **options)
        self.commands.run(f"until [ -e {mark} ]; do sleep 0.02; done")
        return handle

    def assert_numbers(self, text):
        self.assertTrue(text == NUMBERS, f"{len(text)} of {len(NUMBERS)} characters, from {text[:20]!r}")

    def test_a_callback_gets_the_output_from_before_the_wait(self):
        for name, command in {"stdout": "seq 130000", "stderr": "seq 130000 >&2"}.items():
            pieces = []
            job = self.finished(self.commands.run, command, background=True, **{f"on_{name}": pieces.append})
            self.assert_numbers(getattr(job.wait(), name))
            self.assert_numbers("".join(pieces))

    def test_asyncio_gets_the_output_from_while_the_input_was_written(self):
        async def main():
            commands = AsyncSandbox(self.sandbox).commands
            job = await commands.run("cat", background=True, stdin=NUMBERS, on_stdout=pieces.append)
            await job.wait()

        pieces = []
        asyncio.run(main())
        self.assert_numbers("".join(pieces))

    @mock.patch("omnia_sandboxes._process.READ_AHEAD_SECONDS", 600)
    def test_an_early_wait_gets_all_output_without_a_callback(self):
        self.assert_numbers(self.finished(self.commands.run, "seq 130000", background=True).wait().stdout)
        terminal = self.finished(self.sandbox.pty.create, "seq 130000")
        self.assert_numbers(b"".join(data for _, data in terminal.output()).decode().replace("\r", ""))

    @mock.patch("omnia_sandboxes._process.READ_AHEAD_BYTES", 1000)
    def test_output_beyond_the_buffer_leaves_an_end_without_a_gap(self):
        result = self.finished(self.commands.run, "seq 130000", background=True, on_stdout=len).wait()
        self.assertTrue(result.stdout and NUMBERS.endswith(result.stdout))
        self.assertEqual(result.truncated, result.stdout != NUMBERS)

    def test_a_first_wait_that_times_out_is_continued_by_the_next(self):
        job = self.commands.run("echo one; read -r; echo two", background=True, stdin=True, on_stdout=len)
        self.assertRaises(TimeoutError, job.wait, timeout=0.1)
        job.close_stdin()
        self.assertEqual(job.wait().stdout, "one\ntwo\n")

    def test_another_event_loop_may_wait(self):
        job = asyncio.run(AsyncSandbox(self.sandbox).commands.run("echo one; cat", background=True, stdin=True))
        asyncio.run(job.close_stdin())
        self.assertEqual(asyncio.run(job.wait()).stdout, "one\n")

    def test_kill_reaches_what_an_ended_command_has_left(self):
        job = self.commands.run("exec 9>lock; flock 9; setsid sleep 600 &", background=True)
        self.assertEqual(job.wait().exit_code, 0)
        self.assertEqual(self.commands.run("flock -n lock true").exit_code, 1)
        self.assertTrue(self.commands.kill(job.pid))
        self.assertEqual(self.commands.run("flock -n lock true").exit_code, 0)
        self.assertFalse(job.kill())

    def test_a_timeout_kills_all_descendants(self):
        job = self.commands.run("setsid sleep 600 & wait", background=True, timeout=0.5)
        self.assertTrue(job.wait().timed_out)
        self.assertFalse(job.kill())

    def test_output_of_python_survives_a_kill_unless_the_caller_asks_for_buffering(self):
        killed = ["python3", "-c", "import os; print('so far'); os.kill(os.getpid(), 9)"]
        self.assertEqual(self.commands.run(killed).stdout, "so far\n")
        self.assertEqual(self.commands.run(killed, envs={"PYTHONUNBUFFERED": ""}).stdout, "")

    def test_a_long_command_line_runs(self):
        line = f"wc -c <<'END'\n{'x' * 2_999_999}\nEND\ncat"
        self.assertEqual(self.commands.run(line, stdin="input").stdout, "3000000\ninput")
        self.assertEqual(self.commands.run(line, stdin="input", background=True).wait().stdout, "3000000\ninput")

    def test_a_result_says_if_output_may_be_missing(self):
        self.assertFalse(self.commands.run("true").output_may_be_missing)
        self.assertTrue(self.commands.run("sleep 600 &").output_may_be_missing)
        self.assertTrue(self.commands.run("sleep 600 &", background=True).wait().output_may_be_missing)

    def test_a_handle_keeps_the_order_of_concurrent_calls(self):
        async def main():
            sandbox = AsyncSandbox(self.sandbox)
            job = await sandbox.commands.run("tr -s x", background=True, stdin=True)
            calls = [job.resize(1, 1), *map(job.send_stdin, ["x" * 3_000_000, *keys]), job.close_stdin()]
            refused, *others = await asyncio.gather(*calls, return_exceptions=True)
            self.assertIsInstance(refused, ToolError)  # It has no terminal.
            self.assertEqual(set(others), {None})
            self.assertEqual((await job.wait()).stdout, "x" + keys)

            terminal = await sandbox.pty.create("read -r; stty size")
            await asyncio.gather(*(terminal.resize(rows, 80) for rows in range(1, 31)), terminal.send_stdin("\n"))
            self.assertIn("30 80", (await terminal.wait()).stdout)

        keys = "the quick brown dog jumps"
        asyncio.run(main())

    def test_kill_does_not_wait_for_input_that_blocks(self):
        async def main():
            job = await AsyncSandbox(self.sandbox).commands.run("sleep 600", background=True, stdin=True)
            refused, killed = await asyncio.gather(job.send_stdin(bytes(3 << 20)), job.kill(), return_exceptions=True)
            self.assertIsInstance(refused, ToolError)
            self.assertIs(killed, True)

        asyncio.run(main())
