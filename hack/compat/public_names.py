"""Print the public names of a package, one on each line, in the format of hack/compat/released."""

import importlib
import inspect
import re
import sys
from collections.abc import Callable, Collection, Iterator

# The special methods that with, async with, for and async for call.
PROTOCOLS = ("__enter__", "__exit__", "__aenter__", "__aexit__", "__iter__", "__next__", "__aiter__", "__anext__")


def parameters(name: str, function: Callable[..., object]) -> Iterator[tuple[str, str]]:
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        variadic = parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
        how = (
            "by keyword"
            if parameter.kind in (parameter.KEYWORD_ONLY, parameter.VAR_KEYWORD)
            else f"at position {position}"
        )
        if parameter.default is not parameter.empty:
            how += f", default {parameter.default!r}"
        elif not variadic:
            how += " (required)"
        yield f"{name}.{parameter.name}", how


def members(name: str, cls: type, exported: Collection[str], outer: tuple[type, ...] = ()) -> Iterator[tuple[str, str]]:
    """List the members of a class. A class that is not exported is listed below the member that leads to it."""
    source = inspect.getsource(cls)
    # Attributes of instances exist only as annotations, or as assignments in the source.
    assigned = re.findall(r"\bself\.([a-z]\w*)", source)
    constructed = dict(re.findall(r"\bself\.([a-z]\w*) = (\w+)\(", source))
    for member in {*vars(cls), *inspect.get_annotations(cls), *assigned}:
        # Programs cannot call the constructor of a class that is not exported.
        if member.startswith("_") and member not in PROTOCOLS and (member != "__init__" or outer):
            continue
        value = getattr(cls, member, None)
        yield f"{name}.{member}", "async" if inspect.iscoroutinefunction(value) else ""
        path, leads_to = f"{name}.{member}", constructed.get(member, "")
        if inspect.isfunction(value) or inspect.ismethod(value):
            yield from parameters(path, value)
            path, leads_to = f"{path}.()", getattr(inspect.signature(value).return_annotation, "__name__", "")
        inner = vars(sys.modules[cls.__module__]).get(leads_to)
        if leads_to in exported or not inspect.isclass(inner) or inner in (cls, *outer):
            continue
        if inner.__module__.split(".")[0] == cls.__module__.split(".")[0]:
            yield from members(path, inner, exported, (*outer, cls))


def public_names(package: str) -> Iterator[tuple[str, str]]:
    module = importlib.import_module(package)
    for name in module.__all__:
        value = getattr(module, name)
        if inspect.isclass(value):
            yield name, "class, derived from " + ", ".join(base.__name__ for base in value.__bases__)
            yield from members(name, value, module.__all__)
            continue
        yield name, ""
        if inspect.isfunction(value):
            yield from parameters(name, value)


for public_name, promise in public_names(sys.argv[1]):
    print(public_name, promise, sep="\t")
