"""The package's imports have no cycle, counting those inside functions and under TYPE_CHECKING."""

import ast
import unittest
from graphlib import CycleError, TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]


def module_name(path):
    return ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")


def imported_by(path, modules):
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), module_name(path.parent))
            for alias in node.names:
                submodule = f"{source}.{alias.name}"
                yield submodule if submodule in modules else source


def import_graph():
    paths = {module_name(path): path for path in (ROOT / "omnia_sandboxes").rglob("*.py")}
    return {name: set(imported_by(path, paths)) for name, path in paths.items()}


class Imports(unittest.TestCase):
    def test_no_module_is_part_of_a_cycle(self):
        graph = import_graph()
        self.assertIn("omnia_sandboxes._transport.http", graph["omnia_sandboxes._transport.front"])
        try:
            TopologicalSorter(graph).prepare()
        except CycleError as error:
            self.fail("import cycle: " + " imports ".join(reversed(error.args[1])))
