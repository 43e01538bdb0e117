"""Commands and files with unusual arguments, sizes and errors."""

import asyncio
import errno
import os
import pickle
import tempfile
import threading
import unittest
from pathlib import Path

from omnia_sandboxes import AsyncSandbox, Sandbox, SandboxError, ToolError


class OneSandbox(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = cls.enterClassContext(Sandbox.create("my-agent"))
        cls.command = cls.sandbox.commands.run
        cls.files = cls.sandbox.files

    def setUp(self):
        self.local = Path(self.enterContext(tempfile.TemporaryDirectory()))


class Commands(OneSandbox):
    def test_input_of_any_size(self):
        for timeout in (None, 60, 0):
            self.assertEqual(self.command("wc -c", stdin="a" * 6_000_000, timeout=timeout).stdout, "6000000\n")
        self.assertEqual(self.command("true", stdin="a" * 6_000_000).exit_code, 0)

    def test_output_is_the_same_with_and_without_a_callback(self):
        pieces = []
        for callback in (None, pieces.append):
            result = self.command("cat", stdin="€" * 2_000_000, on_stdout=callback, max_output_bytes=1 << 20)
            self.assertEqual((result.stdout == "€" * ((1 << 20) // 3), result.truncated), (True, True))
        self.assertTrue("".join(pieces) == "€" * 2_000_000)

    def test_numbers_become_text(self):
        result = self.command(["sh", "-c", 'echo $0 $A $B "${C-unset}"', 1.5], envs={"A": 8000, "B": True, "C": None})
        self.assertEqual(result.stdout, "1.5 8000 true unset\n")

    def test_wrong_arguments_are_a_tool_error(self):
        for arguments in (
            {"cmd": ""},
            {"cmd": ["missing"]},
            {"cmd": "true", "cwd": "missing"},
            {"cmd": "true", "timeout": -1},
        ):
            with self.subTest(arguments), self.assertRaises(ToolError) as raised:
                self.command(**arguments)
            self.assertEqual(raised.exception.reason, "ToolError")

    def test_background_processes_are_left_alone(self):
        finished = self.command("exit 7", background=True)
        finished.wait()
        for _ in range(40):
            self.command("true")
        self.assertEqual(self.sandbox.commands.connect(finished.pid).wait().exit_code, 7)
        for _ in range(64):
            self.addCleanup(self.command("sleep 600", background=True).kill)
        self.assertEqual(self.command("echo room").stdout, "room\n")

    def test_many_at_once_need_no_threads(self):
        async def main():
            sandbox = AsyncSandbox(self.sandbox)
            begun = asyncio.Semaphore(0)
            before = threading.active_count()
            calls = [
                sandbox.commands.run("echo; exec sleep 600", on_stdout=lambda _: begun.release()) for _ in range(100)
            ]
            running = asyncio.gather(*calls)
            for _ in calls:
                await asyncio.wait_for(begun.acquire(), 120)
            self.assertEqual(threading.active_count(), before)
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)

        asyncio.run(main())
        self.assertFalse(self.command("while grep -qsx sleep /proc/*/comm; do read -r _ </proc/uptime; done").timed_out)


class Files(OneSandbox):
    def test_errors_are_also_those_of_local_files(self):
        self.command("mkdir -p errors/full/inner; cd errors; touch file; mkdir -m 0 closed")
        files = self.files
        for action, kind, code, reason in [
            (lambda: files.read("errors/missing"), FileNotFoundError, "ENOENT", "ToolError"),
            (lambda: files.list("errors/missing"), FileNotFoundError, "ENOENT", "ToolError"),
            (lambda: files.remove("errors/missing"), FileNotFoundError, "ENOENT", "ToolError"),
            (lambda: files.get_info("errors/missing"), FileNotFoundError, "ENOENT", "NotFound"),
            (lambda: files.download("errors/missing", self.local), FileNotFoundError, "ENOENT", "NotFound"),
            (lambda: files.watch_dir("errors/missing"), FileNotFoundError, "ENOENT", "NotFound"),
            (lambda: files.read("errors/closed/file"), PermissionError, "EACCES", "ToolError"),
            (lambda: files.write("errors/closed/file", bytes(3 << 20)), PermissionError, "EACCES", "ToolError"),
            (lambda: files.read("errors"), IsADirectoryError, "EISDIR", "ToolError"),
            (lambda: files.write("errors", ""), IsADirectoryError, "EISDIR", "ToolError"),
            (lambda: files.read("errors/file/below"), NotADirectoryError, "ENOTDIR", "ToolError"),
            (lambda: files.remove("errors/full"), ToolError, "ENOTEMPTY", "ToolError"),
        ]:
            with self.subTest(code=code), self.assertRaises(kind) as raised:
                action()
            for error in (raised.exception, pickle.loads(pickle.dumps(raised.exception))):
                self.assertIsInstance(error, ToolError)
                self.assertEqual((error.code, error.reason), (code, reason))
                self.assertIn("errors", str(error))
                self.assertEqual(getattr(error, "errno", errno.ENOTEMPTY), getattr(errno, code))

    def test_exists_follows_links(self):
        self.command("ln -s /etc good; ln -s nowhere dangling")
        self.assertEqual([self.files.exists(path) for path in ("good", "dangling", "nowhere")], [True, False, False])

    def test_a_file_that_is_too_large_is_refused_at_once(self):
        self.command("truncate -s 1T sparse")
        self.addCleanup(self.files.remove, "sparse")
        with self.assertRaises(SandboxError) as raised:
            self.files.read("sparse", "bytes")
        self.assertEqual(raised.exception.reason, "TooLarge")

    def test_transfers_keep_times(self):
        times = {"up/inner/file": 1_000_000_000, "up/inner": 1_100_000_000, "single": 1_200_000_000}
        (self.local / "up/inner").mkdir(parents=True)
        for name, time in times.items():
            (self.local / name).touch()
            os.utime(self.local / name, (time, time))

        async def download(name):
            await AsyncSandbox(self.sandbox).files.download(name, self.local / "down" / name)

        for name in ("up", "single"):
            self.files.upload(self.local / name, name)
            asyncio.run(download(name))
        self.assertEqual({name: self.files.get_info(name).modified.timestamp() for name in times}, times)
        self.assertEqual({name: (self.local / "down" / name).stat().st_mtime for name in times}, times)

    def test_a_folder_that_cannot_be_read_says_why(self):
        self.command(
            "mkdir -p partly/a partly/b; head -c 3M /dev/zero >partly/large; "
            "touch partly/b/secret; chmod 0 partly/b/secret"
        )
        with self.assertRaisesRegex(ToolError, "secret: permission denied"):
            self.files.download("partly", self.local)

    def test_a_cancelled_download_leaves_no_part(self):
        self.command("mkdir endless; truncate -s 3G endless/file")
        self.addCleanup(self.files.remove, "endless", True)

        async def cancel(path, local):
            download = asyncio.create_task(AsyncSandbox(self.sandbox).files.download(path, local))
            while not os.listdir(self.local) and not download.done():
                await asyncio.wait([download], timeout=0.001)
            download.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await download

        for path, local in (("endless", self.local), ("endless/file", self.local / "file")):
            asyncio.run(cancel(path, local))
            self.assertEqual(os.listdir(self.local), [])

    def test_a_watcher_times_out_and_ends_when_it_is_closed(self):
        self.files.make_dir("quiet")
        with self.files.watch_dir("quiet", timeout=0.2) as changes, self.assertRaises(TimeoutError):
            next(changes)

        async def close_while_reading():
            watch = await AsyncSandbox(self.sandbox).files.watch_dir("quiet")
            return await asyncio.gather(watch.__anext__(), watch.close(), return_exceptions=True)

        self.assertIsInstance(asyncio.run(close_while_reading())[0], StopAsyncIteration)
