"""run_code behaves the same with and without IPython, and on the newest Python."""

import io
import unittest
import zipfile

from omnia_sandboxes import Sandbox


def wheel(name):
    files = {
        f"{name}.py": "answer = 42",
        f"{name}-1.dist-info/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n",
        f"{name}-1.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        f"{name}-1.dist-info/RECORD": "",
    }
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for path, text in files.items():
            archive.writestr(path, text)
    return data.getvalue()


class Code(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = Sandbox.create("my-agent")

    def succeed(self, code):
        execution = self.sandbox.run_code(code, timeout=120)
        self.assertIsNone(execution.error, execution.stderr)
        return execution

    def test_an_import_works_after_pip(self):
        self.sandbox.files.write("late-1-py3-none-any.whl", wheel("late"))
        self.assertEqual(self.sandbox.run_code("import late").error.name, "ModuleNotFoundError")
        installed = self.succeed("%pip install --user --no-index late-1-py3-none-any.whl\nimport late\nlate.answer")
        self.assertEqual(installed.text, "42")
        self.assertRegex(self.succeed("pip show late").stdout, "Name: late")

    def test_shell_commands_see_variables(self):
        code = """
            def greet(name):
                !echo hello {name} $name
            greet("you")
        """
        self.assertEqual(self.succeed(code).stdout, "hello you you\n")

    def test_workers_find_the_functions_of_the_code(self):
        self.succeed("import concurrent.futures, multiprocessing\ndef square(n): return n * n")
        for pool in ("multiprocessing.Pool(2)", "concurrent.futures.ProcessPoolExecutor(2)"):
            mapped = self.succeed(f"with {pool} as pool: print(list(pool.map(square, [2, 3])))")
            self.assertEqual(mapped.stdout, "[4, 9]\n")

    def test_the_code_can_choose_how_workers_start(self):
        context = self.sandbox.code_contexts.create()
        code = "import multiprocessing as m; m.set_start_method('spawn'); m.get_start_method()"
        self.assertEqual(self.sandbox.run_code(code, context=context).text, "'spawn'")

    def test_a_timeout_ends_a_shell_command_and_spares_an_earlier_server(self):
        self.succeed("import subprocess; server = subprocess.Popen(['sleep', '600'])")
        self.assertEqual(self.sandbox.run_code("!sleep 600\nreached = 1", timeout=1).error.name, "TimeoutError")
        self.assertEqual(self.succeed("server.poll(), 'reached' in dir()").text, "(None, False)")

    def test_results_have_none_of_the_forms_for_e2b(self):
        for timeout in (0, 60):
            self.assertEqual(self.sandbox.run_code("'hi'", timeout=timeout).text, "'hi'")
            self.assertIsNone(self.sandbox.run_code("{'a': 1}", timeout=timeout).results[0].json)
