"""Loads the package sandbox_kernel and runs it. Python reads this file from stdin, and the package's sources from the
first line of file descriptor 3. So no file is written, and the command line has nothing for `pkill -f` to match.
"""

import sys

# A json.py in the working folder must not break the kernel. The folder is added again once the kernel has started.
sys.path[:] = filter(None, sys.path)


def load_and_run() -> None:
    import importlib.machinery
    import json
    import os
    import types
    from typing import Any

    # Some programs, such as ripgrep, behave differently if their input is a pipe.
    with open(os.devnull) as nothing:
        os.dup2(nothing.fileno(), 0)
    requests = os.fdopen(3, "rb")
    sources = json.loads(requests.readline())

    class Importer:
        def find_spec(self, name: str, _path: object, _target: object = None) -> object:
            if name not in sources:
                return None
            return importlib.machinery.ModuleSpec(name, importer, is_package="." not in name)

        def create_module(self, _spec: object) -> None:
            return None

        def exec_module(self, module: types.ModuleType) -> None:
            exec(compile(sources[module.__name__], f"<{module.__name__}>", "exec"), vars(module))

    importer: Any = Importer()
    sys.meta_path.insert(0, importer)
    kernel = importlib.import_module("sandbox_kernel.main")
    sys.meta_path.remove(importer)
    kernel.serve(requests)


load_and_run()
