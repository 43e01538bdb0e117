"""Print the public names of a package, one on each line, in the format of hack/compat/released."""

import importlib
import inspect
import re
import sys
from collections.abc import Callable, Iterator


def parameters(name: str, function: Callable[..., object]) -> Iterator[tuple[str, str]]:
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        variadic = parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
        how = "by keyword" if parameter.kind in (parameter.KEYWORD_ONLY, parameter.VAR_KEYWORD) else f"at position {position}"
        if parameter.default is not parameter.empty:
            how += f", default {parameter.default!r}"
        elif not variadic:
            how += " (required)"
        yield f"{name}.{parameter.name}", how


def members(name: str, cls: type) -> Iterator[tuple[str, str]]:
    yield name, "class, derived from " + ", ".join(base.__name__ for base in cls.__bases__)
    # Attributes of instances exist only as annotations, or as assignments in the source.
    assigned = re.findall(r"\bself\.([a-z]\w*)", inspect.getsource(cls))
    for member in {*vars(cls), *vars(cls).get("__annotations__", {}), *assigned}:
        if member.startswith("_") and member not in ("__init__", "__enter__", "__exit__"):
            continue
        yield f"{name}.{member}", ""
        value = getattr(cls, member, None)
        if inspect.isfunction(value) or inspect.ismethod(value):
            yield from parameters(f"{name}.{member}", value)


def public_names(package: str) -> Iterator[tuple[str, str]]:
    module = importlib.import_module(package)
    for name in module.__all__:
        value = getattr(module, name)
        if inspect.isclass(value):
            yield from members(name, value)
            continue
        yield name, ""
        if inspect.isfunction(value):
            yield from parameters(name, value)


for public_name, promise in public_names(sys.argv[1]):
    print(public_name, promise, sep="\t")
