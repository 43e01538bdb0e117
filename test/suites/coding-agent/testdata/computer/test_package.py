"""The Python package's streams, against a real gateway."""

import asyncio
import os
import tempfile
import unittest
from pathlib import Path

from omnia_sandboxes import AsyncSandbox, Ended, Sandbox, SandboxError


class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = Sandbox.create(
            "my-agent", "python", envs={"OWN": "value"}, metadata={"language": "python"}, keep_for=3600
        )

    @classmethod
    def tearDownClass(cls):
        cls.sandbox.kill(now=True)
        with cls().assertRaises(Ended):
            cls.sandbox.commands.run("true")

    def setUp(self):
        self.local = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_background_process(self):
        commands = self.sandbox.commands
        cat = commands.run("cat; echo $OWN >&2", background=True, stdin=True)
        self.assertIn(cat.pid, [process.pid for process in commands.list()])
        cat.send_stdin("é")
        with self.assertRaises(TimeoutError):
            cat.wait(timeout=0.1)
        cat.close_stdin()
        result = cat.wait()
        self.assertEqual((result.stdout, result.stderr, result.exit_code), ("é", "value\n", 0))
        self.assertFalse(commands.kill(cat.pid))
        self.assertTrue(commands.run("sleep 60", background=True, timeout=0.1).wait().timed_out)

    def test_all_output_reaches_the_callback(self):
        pieces = []
        result = self.sandbox.commands.run(
            "cat", stdin="x" * 5_000_000, timeout=0, on_stdout=lambda text: pieces.append(len(text))
        )
        self.assertEqual((sum(pieces), len(result.stdout), result.truncated), (5_000_000, 5_000_000, False))

    def test_folder_keeps_modes_and_links(self):
        (self.local / "up/bin").mkdir(parents=True)
        (self.local / "up/bin/hello").write_text("#!/bin/sh\necho hello")
        (self.local / "up/bin/hello").chmod(0o755)
        (self.local / "up" / ("é" * 100)).write_bytes(large := os.urandom(3 << 20))
        (self.local / "up/link").symlink_to("bin/hello")
        (self.local / "up/read-only").touch(0o444)
        for _ in range(2):
            self.sandbox.files.upload(self.local / "up", "folder")
        self.assertEqual(self.sandbox.commands.run("folder/link; ln -s /etc/passwd folder/outside").stdout, "hello\n")
        self.assertEqual(self.sandbox.files.download("folder", self.local / "down"), ["outside"])
        self.assertTrue(os.access(self.local / "down/link", os.X_OK))
        self.assertEqual((self.local / "down" / ("é" * 100)).read_bytes(), large)
        self.sandbox.files.write("large", large)
        self.assertEqual(self.sandbox.files.read("large", "bytes"), large)

    def test_private_folder_stays_private(self):
        (self.local / "private").mkdir(0o700)
        (self.local / "private/sub").mkdir(0o700)
        self.sandbox.files.upload(self.local / "private", "private")
        self.assertEqual(self.sandbox.files.get_info("private").mode, "0700")
        self.sandbox.files.download("private", self.local / "copy")
        self.assertEqual([(self.local / name).stat().st_mode & 0o777 for name in ("copy", "copy/sub")], [0o700] * 2)

    def test_upload_that_breaks_off_leaves_the_old_file(self):
        class Failing:
            pieces = [bytes(200_000)] * 3

            def read(self, _):
                if not self.pieces:
                    raise OSError("the disk has gone")
                return self.pieces.pop()

        self.sandbox.files.write("old", "old")
        with self.assertRaisesRegex(OSError, "the disk has gone"):
            self.sandbox.files.write("old", Failing())
        self.assertEqual(self.sandbox.files.read("old"), "old")

    def test_entries_and_their_changes(self):
        files = self.sandbox.files
        self.assertEqual([files.make_dir("watched"), files.make_dir("watched")], [True, False])
        with files.watch_dir("watched", timeout=60) as changes:
            files.write("watched/a", "abc")
            event = next(changes)
        self.assertEqual((event.name, event.type), ("a", "create"))
        files.rename("watched/a", "/tmp/b")
        self.assertEqual(files.get_info("/tmp/b").size, 3)

    def test_code(self):
        run = self.sandbox.run_code
        self.assertEqual(run("x = 20; print('set')").stdout, "set\n")
        self.assertEqual(run("while True: pass", timeout=0.5).error.name, "TimeoutError")
        self.assertEqual(run("x + 22").text, "42")
        self.assertEqual(run("x", context=self.sandbox.code_contexts.create()).error.name, "NameError")
        with self.assertRaisesRegex(SandboxError, "not supported"):
            run("1", language="r")

    def test_list_and_lifetime(self):
        self.sandbox.end_after(1800)
        (info,) = Sandbox.list("my-agent", metadata={"language": "python"})
        self.assertEqual((info.session, info.state), ("python", "running"))
        self.assertLess(info.end_at, info.keep_until)
        self.assertEqual(Sandbox.list("my-agent", metadata={"language": "none"}), [])
        with self.assertRaisesRegex(SandboxError, "settings.variables"):
            Sandbox.create("my-agent", envs={"A": "a" * 40_000})

    def test_metrics(self):
        async def of_asyncio():
            return await (await AsyncSandbox.connect("my-agent", "python")).metrics()

        for metrics in self.sandbox.metrics(), asyncio.run(of_asyncio()):
            self.assertGreaterEqual(metrics.time, self.sandbox.get_info().created_at.replace(microsecond=0))
            self.assertGreater(metrics.cpu_limit, 0)
            self.assertGreater(metrics.disk_limit, 1 << 20)

    def test_asyncio(self):
        async def both():
            sandbox = await AsyncSandbox.connect("my-agent", "python")
            waiting = await sandbox.commands.run("until test -e go; do sleep 0.02; done; echo went", background=True)
            result, _ = await asyncio.gather(waiting.wait(), sandbox.files.write("go", ""))
            return result.stdout

        self.assertEqual(asyncio.run(both()), "went\n")

    def test_a_cancelled_command_is_killed(self):
        async def cancel():
            sandbox, begun = await AsyncSandbox.connect("my-agent", "python"), asyncio.Event()
            running = asyncio.create_task(
                sandbox.commands.run("echo begun; sleep 600", timeout=0, on_stdout=lambda _: begun.set())
            )
            await begun.wait()
            (process,) = await sandbox.commands.list()
            running.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await running
            return process.pid

        self.assertEqual(self.sandbox.commands.connect(asyncio.run(cancel())).wait(timeout=60).exit_code, 137)
