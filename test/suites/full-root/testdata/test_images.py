"""A sandbox is what a container of its image would be, and has the image's users."""

import unittest

from omnia_sandboxes import Sandbox, SandboxError
from support import APP, DEBIAN, REPORTS, RUNTIME, output_of


class ImagesTest(unittest.TestCase):
    def create(self, **options: str) -> Sandbox:
        sandbox = Sandbox.create(RUNTIME, **options)
        self.addCleanup(sandbox.kill, now=True)
        return sandbox

    def test_workdir_env_and_tmp_are_the_images(self) -> None:
        sandbox = self.create(image=APP)
        self.assertEqual(sandbox.get_info().image, APP)
        self.assertEqual(output_of(sandbox, "echo $(whoami) $HOME $PWD $APP_MODE"), "root /root /app test")
        self.assertEqual(output_of(sandbox, "hello"), "hello from the image")
        self.assertEqual(sandbox.files.read("/tmp/from-image"), "kept\n")

    def test_commands_run_as_root_although_the_image_has_a_user(self) -> None:
        sandbox = self.create(image=REPORTS)
        self.assertEqual(output_of(sandbox, "echo $(whoami) $PWD $REPORT_YEAR"), "root /reports 2024")
        self.assertEqual(sandbox.files.read("sales.csv"), "north,291\nsouth,302\n")

    def test_a_new_user_cannot_read_roots_files(self) -> None:
        sandbox = self.create()
        self.assertEqual(sandbox.get_info().image, DEBIAN)
        output_of(sandbox, "useradd --create-home --groups staff newcomer && install -m 600 /testbed/file /hidden")
        self.assertEqual(output_of(sandbox, "echo $HOME $(id -Gn)", user="newcomer"), "/home/newcomer newcomer staff")
        with self.assertRaises(PermissionError):
            sandbox.files.read("/hidden", user="newcomer")

        sandbox.files.write("/home/newcomer/notes", "mine", user="newcomer")
        self.assertEqual(output_of(sandbox, "stat -c %U /home/newcomer/notes"), "newcomer")
        with self.assertRaisesRegex(SandboxError, "stranger"):
            sandbox.commands.run("true", user="stranger")
