"""Runs code without IPython."""

from __future__ import annotations

import ast
import builtins
import inspect
import linecache
import sys
import types
from contextlib import suppress
from typing import Any

from . import magics, results, shell, syntax
from .eventloop import event_loop

LINE_MAGICS = {*magics.LINE_MAGICS, "time", "timeit"}


def parse(source: syntax.Source) -> Any:
    flags = ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    with suppress(SyntaxError):  # valid Python is never translated
        return compile("".join(source.lines), source.name, "exec", flags=flags, dont_inherit=True)
    return compile(syntax.translate(source, LINE_MAGICS), source.name, "exec", flags=flags, dont_inherit=True)


class Runner:
    def __init__(self) -> None:
        module = types.ModuleType("__main__")  # so that pickle finds the code's classes
        sys.modules["__main__"] = module
        self.names = vars(module)
        vars(builtins).update({"display": results.display, syntax.MAGICS: self.run_line_magic})

    def run(self, code: str, count: int) -> None:
        source = syntax.Source(f"<code {count}>", syntax.split_lines(code))
        linecache.cache[source.name] = (len(code), None, source.lines, source.name)
        value = self.run_cell(source)
        if value is not None and not code.rstrip().endswith(";"):
            results.publish(results.bundle_of(value), main=True)

    def run_cell(self, source: syntax.Source) -> object:
        magic = syntax.find_cell_magic(source.lines)
        if magic is None:
            return self.run_statements(source, self.names, self.names)
        index, name, text = magic
        body = source.lines[index + 1 :]
        if name == "time" and not text:
            with magics.timed():
                return self.run_cell(syntax.Source(source.name, ["\n"] * (index + 1) + body))
        if name == "timeit":
            magics.time_repeatedly(text, "".join(body), self.names)
        elif name in ("writefile", "file"):
            magics.write_file(shell.expand(text, self.names), "".join(body))
        elif name in ("bash", "sh") and not text:
            shell.run([name], input="".join(body).encode(), check=True)
        else:
            raise source.needs_ipython(f"%%{name} {text}".strip(), index)
        return None

    def run_line_magic(self, name: str, text: str) -> object:
        caller = sys._getframe(1)
        if name == "time":
            source = syntax.Source(caller.f_code.co_filename, ["\n"] * (caller.f_lineno - 1) + [text])
            with magics.timed():
                return self.run_statements(source, caller.f_globals, caller.f_locals)
        names = {**caller.f_globals, **caller.f_locals}
        if name == "timeit":
            magics.time_repeatedly(text, None, names)
            return None
        return magics.LINE_MAGICS[name](shell.expand(text, names))

    def run_statements(self, source: syntax.Source, global_names: dict[str, Any], local_names: Any) -> object:
        """Returns the value of the last statement, if that is an expression."""

        def evaluate(tree: ast.Module | ast.Expression, mode: str) -> object:
            code = compile(tree, source.name, mode, flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
            value = eval(code, global_names, local_names)
            return event_loop.wait_for(value) if code.co_flags & inspect.CO_COROUTINE else value

        tree = parse(source)
        last = tree.body.pop() if tree.body and isinstance(tree.body[-1], ast.Expr) else None
        evaluate(tree, "exec")
        return evaluate(ast.Expression(last.value), "eval") if last else None
