"""Prints the reference of the Python package, which griffe reads. hack/update-docs.sh runs it."""

import re
import textwrap
from collections.abc import Iterator

import griffe

WIDTH = 100
INTRODUCTION = """# Python package

Import these classes from `omnia_sandboxes`, whose `__version__` names its release. Times are in seconds.
[The guide](../use/clients.md) has examples, and explains the
[options of `create`](../use/clients.md#get-and-release-a-sandbox), which other calls share.
[Templates](../use/snapshots.md#templates) explains `build`, whose `args` are the values of the Dockerfile's `ARG`s."""

package = griffe.load("omnia_sandboxes", search_paths=["clients/python"], allow_inspection=False)


def spell(expression: str | griffe.Expr | None) -> str:
    """Replaces the package's constants and type aliases by their values, because programs cannot import them."""
    if isinstance(expression, griffe.ExprName):
        path = expression.canonical_path
        target = package.modules_collection[path] if path.startswith(package.name + ".") else None
        return spell(target.value) if target and target.is_attribute else expression.name
    if isinstance(expression, griffe.Expr):
        return "".join(map(spell, expression.iterate(flat=True))).replace("builtins.", "")
    return str(expression).replace("'", '"')


def signature(name: str, function: griffe.Function) -> str:
    parts: list[str] = []
    for parameter in list(function.parameters)[1:]:
        if parameter.kind is griffe.ParameterKind.keyword_only and "*" not in parts:
            parts.append("*")
        default = "" if parameter.default is None else f" = {spell(parameter.default)}"
        parts.append(f"{parameter.name}: {spell(parameter.annotation)}{default}")
    result = "" if function.name == "__init__" else f" -> {spell(function.returns)}"
    line = f"{name}({', '.join(parts)}){result}"
    if len(line) <= WIDTH:
        return line
    return f"{name}(\n" + textwrap.indent(",\n".join(parts), "    ") + f",\n){result}"


def field(cls: griffe.Class, attribute: griffe.Attribute) -> str:
    kind = attribute.annotation
    if kind is None:  # The constructor assigns a new object, or its own parameter.
        value = attribute.value
        kind = value.function if isinstance(value, griffe.ExprCall) else cls.parameters[attribute.name].annotation
    comment = f"  # {attribute.docstring.value}" if attribute.docstring else ""
    return f"{attribute.name}: {spell(kind)}{comment}"


def description(item: griffe.Object) -> str:
    if not item.docstring:
        raise SystemExit(f"{item.path} is public: give it a docstring")
    return item.docstring.value


def code(text: str) -> str:
    return f"```python\n{text}\n```"


def paragraphs(cls: griffe.Class) -> Iterator[str]:
    yield f"### {cls.name}"
    yield description(cls)
    if cls.name.startswith("Async"):  # Its docstring says how it differs from the blocking class.
        return
    if cls.name == "Client":  # Programs construct no other class themselves.
        yield code(signature(cls.name, cls["__init__"]))
    public = [member for name, member in cls.members.items() if not name.startswith("_")]
    if fields := [field(cls, member) for member in public if isinstance(member, griffe.Attribute)]:
        yield code("\n".join(fields))
    instance = re.sub(r"\B(?=[A-Z])", "_", cls.name).lower()
    if instance in package["Sandbox"].attributes:
        instance = f"sandbox.{instance}"
    for method in public:
        if isinstance(method, griffe.Function):
            receiver = cls.name if "classmethod" in method.labels else instance
            yield f"#### {cls.name}.{method.name}"
            yield code(signature(f"{receiver}.{method.name}", method))
            yield description(method)


def page() -> Iterator[str]:
    groups: dict[str, list[griffe.Class]] = {"Classes": [], "Results": [], "Errors": []}
    assert isinstance(package, griffe.Module) and package.exports
    for name in sorted(map(str, package.exports), key=lambda name: (name not in ("Sandbox", "SandboxError"), name)):
        cls = package[name].final_target
        groups["Errors" if cls.bases else "Results" if "dataclass" in cls.labels else "Classes"].append(cls)
    yield INTRODUCTION
    for title, classes in groups.items():
        yield f"**{title}:** " + ", ".join(f"[{cls.name}](#{cls.name.lower()})" for cls in classes)
    for title, classes in groups.items():
        yield f"## {title}"
        for cls in classes:
            yield from paragraphs(cls)


print(*page(), sep="\n\n")
