"""Background processes: their output, long command lines, and what they leave running."""

import unittest

from omnia_sandboxes import Sandbox


class Processes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.commands = cls.enterClassContext(Sandbox.create("my-agent")).commands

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
