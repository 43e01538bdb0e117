"""What evaluation harnesses need: settings for one sandbox, users, losses, batches and large commands."""

import hashlib
import io
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import uuid
from datetime import timedelta
from pathlib import Path

from omnia_sandboxes import Ended, Forbidden, ImageNotFound, Lost, Sandbox, SandboxError, ToolError

IMAGE = os.environ["OTHER_IMAGE"]
# SIGQUIT ends the tool server at once, and with it the container.
DIE = "kill -QUIT 1; sleep 600"


def kubectl(*args):
    subprocess.run(["kubectl", "-n", os.environ["NS"], *args], check=True, stdout=subprocess.DEVNULL)


class Case(unittest.TestCase):
    def create(self, **options):
        sandbox = Sandbox.create("my-agent", **options)
        self.addCleanup(sandbox.kill, now=True)
        return sandbox


class Settings(Case):
    def test_a_sandbox_has_them_and_never_returns_without_them(self):
        sandbox = self.create(
            image=IMAGE, cpu=0.5, memory=1024, disk="1.5Gi", network=False, end_after=86400, keep_for=86400
        )
        info = sandbox.get_info()
        self.assertEqual((info.image, info.cpu, info.memory, info.disk, info.network), (IMAGE, 0.5, 1024, 1536, False))
        self.assertGreaterEqual(info.end_at - info.created_at, timedelta(days=1))
        self.assertEqual(sandbox.commands.run("id -u; pwd; echo $APP_MODE").stdout, "0\n/app\ntest\n")
        self.assertIn("structuredContent", sandbox.call("list_files"))

        sandbox.kill(now=True)
        self.assertRaises(Ended, sandbox.call, "list_files")
        self.assertTrue(self.create(session=sandbox.session).get_info().network)
        self.assertRaisesRegex(Ended, "no longer has", sandbox.commands.run, "true")
        self.assertRaisesRegex(Ended, "no longer has", sandbox.call, "list_files")

    def test_what_the_class_does_not_allow(self):
        for options in ({"image": "registry.example.com/other"}, {"cpu": 5}, {"memory": "9Gi"}, {"disk": "1Ti"}):
            with self.subTest(options), self.assertRaises(Forbidden) as raised:
                self.create(**options)
            self.assertEqual(raised.exception.reason, "SettingNotPermitted")

    def test_an_image_that_does_not_exist(self):
        self.assertRaises(ImageNotFound, self.create, image="sandbox.omnia/missing:dev", timeout=21600)
        self.assertEqual(Sandbox.list("my-agent"), [])


class Users(Case):
    def test_commands_terminals_and_files(self):
        sandbox = self.create()
        run, files = sandbox.commands.run, sandbox.files
        run("useradd --uid 1234 ada; mkdir -m 700 /tmp/private; echo a >/tmp/private/file")
        for timeout in (None, 0):
            self.assertEqual(run("id -u", user="ada", cwd="/", timeout=timeout).stdout, "1234\n")
        self.assertEqual(sandbox.pty.create("id -u", user="ada", cwd="/").wait().stdout, "1234\r\n")
        files.write("/tmp/own", "", user="ada")
        self.assertEqual(run("stat -c %u /tmp/own; id -u").stdout, "1234\n0\n")

        local = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (local / "file").touch()
        folder, file = "/tmp/private", "/tmp/private/file"
        for method, *args in [
            ("read", file),
            ("write", file, ""),
            ("write", file, io.BytesIO()),
            ("upload", local, folder),
            ("upload", local / "file", file),
            ("download", file, local / "copy"),
            ("get_info", file),
            ("make_dir", folder + "/new"),
            ("rename", file, "/tmp/moved"),
            ("watch_dir", folder),
            ("list", folder),
            ("exists", file),
            ("remove", file),
        ]:
            with self.subTest(method, args=args):
                self.assertRaises(PermissionError, getattr(files, method), *args, user="ada")
        self.assertRaises(PermissionError, next, files.read(file, "stream", user="ada"))
        self.assertEqual(files.read(file), "a\n")

        for call in (run, lambda cmd, user: run(cmd, timeout=0, user=user), files.read, files.exists):
            with self.assertRaises(ToolError) as raised:
                call("true", user="nosuchuser")
            self.assertEqual(raised.exception.reason, "UnknownUser")


class Losses(Case):
    def test_with_fail_on_loss_every_call_fails(self):
        sandbox = self.create(fail_on_loss=True)
        run, files = sandbox.commands.run, sandbox.files
        handle = run("sleep 600", background=True)
        for index, call in enumerate(
            [
                lambda: run(DIE),
                handle.wait,
                lambda: run("touch /tmp/ran"),
                lambda: run("touch /tmp/ran", timeout=0),
                lambda: run("cat", stdin=bytes(8 << 20)),
                lambda: files.write("/tmp/ran", bytes(8 << 20)),
                lambda: files.exists("/"),
                lambda: files.read("missing"),
                sandbox.pty.create,
                lambda: sandbox.run_code("1"),
                lambda: sandbox.call("run_command", {"command": "touch /tmp/ran"}),
            ]
        ):
            with self.subTest(index):
                self.assertRaises(Lost, call)
        self.assertFalse(Sandbox.connect("my-agent", sandbox.session).files.exists("/tmp/ran"))

    def test_a_new_pod_is_a_loss(self):
        sandbox = self.create(fail_on_loss=True)
        kubectl("delete", "pods", "--all")
        self.assertRaises(Lost, sandbox.commands.run, "true")

    def test_a_command_that_is_killed_by_a_shutdown_has_no_exit_code(self):
        self.assertRaises(Lost, self.create(fail_on_loss=True).commands.run, "kill 1; sleep 600", timeout=0)

    def test_a_handle_never_reaches_another_process_with_its_pid(self):
        commands = self.create().commands
        commands.run("for i in $(seq 100); do /bin/true; done")
        started = commands.run("sleep 600", background=True)
        connected = commands.connect(started.pid)
        self.restart(commands)
        successor = self.start_with_pid(commands, started.pid)
        for handle in (started, connected):
            self.assertRaises(ToolError, handle.wait, timeout=60)
            self.assertFalse(handle.kill())
        self.assertTrue(successor.kill())

    def start_with_pid(self, commands, pid):
        """Threads take PIDs too, so it may need another restart."""
        while (handle := commands.run(["sleep", "600"], background=True)).pid != pid:
            handle.kill()
            if handle.pid > pid:
                self.restart(commands)
        return handle

    def restart(self, commands):
        self.assertRaises(SandboxError, commands.run, DIE, timeout=0)
        self.assertRaises(Lost, commands.list)


class Batches(Case):
    def limit_to(self, sandboxes):
        patch = f'{{"spec": {{"sandbox": {{"maxConcurrent": {sandboxes}}}}}}}'
        kubectl("patch", "agentruntime/my-agent", "--type=merge", "-p", patch)

    def test_kill_all_ends_only_what_has_the_metadata(self):
        run = {"run": str(uuid.uuid4())}
        ours = [self.create(metadata=run), self.create(metadata={**run, "more": "yes"}, instance="second")]
        other = self.create(metadata={"run": "other"})
        self.assertEqual([Sandbox.kill_all("my-agent", metadata=run) for _ in range(2)], [2, 0])
        for sandbox in ours:
            self.assertRaises(Ended, sandbox.commands.run, "true")
        self.assertEqual(other.commands.run("true").exit_code, 0)

    def test_a_create_waits_for_a_place_and_ctrl_c_leaves_no_claim(self):
        first = self.create()
        self.limit_to(1)
        self.addCleanup(self.limit_to, 20)
        program = "import omnia_sandboxes as o; o.Sandbox.create('my-agent', timeout=21600, on_progress=print)"
        with subprocess.Popen(
            [sys.executable, "-uc", program], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        ) as waiting:
            self.assertIn(b"Queued", waiting.stdout.readline())
            self.assertEqual(len(Sandbox.list("my-agent")), 2)
            waiting.send_signal(signal.SIGINT)
        self.assertEqual([info.session for info in Sandbox.list("my-agent")], [first.session])

        def make_room(_):
            began.append(time.time())
            first.kill(now=True)

        began = []
        second = self.create(end_after=600, on_progress=make_room)
        self.assertGreaterEqual(second.get_info().end_at.timestamp(), began[0] + 600)


class Sizes(Case):
    def test_large_input_output_and_command_lines(self):
        data = os.urandom(50 << 20)
        numbers = "".join(f"{number}\n" for number in range(1, 1_600_001))
        run = self.create().commands.run
        for timeout in (4 * 3600, 0):
            with self.subTest(timeout=timeout):
                self.assertIn(hashlib.sha256(data).hexdigest(), run("sha256sum", stdin=data, timeout=timeout).stdout)
                whole = run("seq 1600000", timeout=timeout, max_output_bytes=len(numbers))
                self.assertTrue(whole.stdout == numbers and not whole.truncated)
                end = run("seq 1600000 >&2", timeout=timeout, max_output_bytes=10 << 20)
                self.assertTrue(end.stderr == numbers[-10 << 20 :] and end.truncated)
                self.assertEqual(run("seq 10", timeout=timeout, max_output_bytes=5).stdout, "9\n10\n")
                self.assertEqual(run(f"printf {'é' * (1 << 19)} | wc -c", timeout=timeout).stdout, "1048576\n")
