"""Turns values into results. A bundle has the forms of one value by their MIME types, as in Jupyter."""

from __future__ import annotations

import base64
import io
import json
import sys
from contextlib import suppress
from typing import Any

from . import e2b
from .events import MAX_RESULT_BYTES, events

# Each format's key in an event, its MIME type, and the method by which an object offers it.
FORMATS = [
    ("html", "text/html", "_repr_html_"),
    ("markdown", "text/markdown", "_repr_markdown_"),
    ("svg", "image/svg+xml", "_repr_svg_"),
    ("png", "image/png", "_repr_png_"),
    ("jpeg", "image/jpeg", "_repr_jpeg_"),
    ("pdf", "application/pdf", "_repr_pdf_"),
    ("latex", "text/latex", "_repr_latex_"),
    ("json", "application/json", "_repr_json_"),
    ("javascript", "application/javascript", "_repr_javascript_"),
]


def publish(bundle: dict[str, Any], main: bool) -> None:
    others = dict(bundle)
    event: dict[str, object] = {"type": "result", "is_main_result": main, "text": str(others.pop("text/plain", ""))}
    structured = None
    for key, mime_type, _ in FORMATS:
        value = others.pop(mime_type, None)
        if isinstance(value, tuple):  # it comes with metadata
            value = value[0]
        if key == "json":
            structured = value
        elif isinstance(value, bytes) and key in ("png", "jpeg", "pdf"):
            event[key] = base64.b64encode(value).decode()
        elif isinstance(value, bytes):
            event[key] = value.decode(errors="replace")
        elif isinstance(value, str):
            event[key] = value
    if structured is not None and not e2b.enabled:
        with suppress(TypeError, ValueError):
            event["json"] = json.loads(json.dumps(structured, allow_nan=False))
    line = json.dumps(event)
    if len(line) > MAX_RESULT_BYTES:
        events.left_out(f"A result of {len(line)} bytes")
    elif e2b.enabled:
        events.emit(**event, **e2b.fields(structured, others, MAX_RESULT_BYTES - len(line)))
    else:
        events.write(line)


def is_figure(value: object) -> bool:
    figures = sys.modules.get("matplotlib.figure")
    return figures is not None and isinstance(value, figures.Figure)


def figure_bundle(figure: Any) -> dict[str, Any]:
    """Also closes the figure, so that it is shown once."""
    image = io.BytesIO()
    try:
        figure.savefig(image, format="png", bbox_inches="tight")
    finally:
        if pyplot := sys.modules.get("matplotlib.pyplot"):
            pyplot.close(figure)
    return {"text/plain": repr(figure), "image/png": image.getvalue()}


def show_figures(*_args: object, **_options: object) -> None:
    """Takes the place of pyplot.show, and also runs after each execution."""
    if pyplot := sys.modules.get("matplotlib.pyplot"):
        for number in pyplot.get_fignums():
            publish(figure_bundle(pyplot.figure(number)), main=False)


def bundle_of(value: Any) -> dict[str, Any]:
    """Asks an object for its forms, as IPython would."""
    if is_figure(value):
        return figure_bundle(value)
    bundle: dict[str, Any] = {"text/plain": repr(value)}
    if isinstance(value, type):
        return bundle
    for _, mime_type, method in FORMATS:
        with suppress(Exception):  # most objects lack most methods
            bundle[mime_type] = getattr(value, method)()
    with suppress(Exception):
        offered = value._repr_mimebundle_(include=None, exclude=None)
        bundle.update(offered[0] if isinstance(offered, tuple) else offered)
    e2b.extend(bundle, value)
    return bundle


def display(*values: object) -> None:
    for value in values:
        publish(bundle_of(value), main=False)
