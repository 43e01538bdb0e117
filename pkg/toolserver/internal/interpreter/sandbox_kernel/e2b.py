"""The forms of a result that only E2B's SDKs get: json for a dict or a list, data for a DataFrame, and extra."""

from __future__ import annotations

import base64
import dataclasses
import datetime
import enum
import json
import math
import sys
from typing import Any

from .events import events

DATA_TYPE = "e2b/data"

# Whether the running code was sent by one of E2B's SDKs.
enabled = False


class TooLarge(Exception):
    pass


def is_instance(value: object, module: str, name: str) -> bool:
    """Is isinstance for a class whose module may not be installed, and is too slow to import."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def extend(bundle: dict[str, Any], value: object) -> None:
    """Adds a value to its own bundle, for fields to convert."""
    if not enabled:
        return
    if isinstance(value, (dict, list)) and bundle.get("application/json") is None:
        bundle["application/json"] = value
    elif is_instance(value, "pandas", "DataFrame"):
        bundle[DATA_TYPE] = value


def fields(structured: object, others: dict[str, Any], limit: int) -> dict[str, object]:
    """Returns the fields of an event. A form is left out if it cannot be converted, or does not fit into the limit."""
    extra: dict[str, object] = {}
    event: dict[str, object] = {"extra": extra}
    forms = [(event, "json", structured), (event, "data", others.pop(DATA_TYPE, None))]
    forms += [(extra, str(mime_type), value) for mime_type, value in others.items()]
    for target, key, value in forms:
        if value is None:
            continue
        try:
            converted = Converter(limit, unknown_as_text=key == "data").convert(value)
            size = len(json.dumps({key: converted}, allow_nan=False))
            if size > limit:
                raise TooLarge
        except TooLarge:
            events.left_out(f"The form {key[:100]!r} of a result")
        except Exception:  # such as a list that contains itself; the result still has its text
            continue
        else:
            target[key] = converted
            limit -= size
    return event


class Converter:
    """Converts a value to JSON's types. It stops soon after the limit, so that a huge table is never copied."""

    def __init__(self, limit: int, unknown_as_text: bool) -> None:
        self.left = limit
        self.unknown_as_text = unknown_as_text

    def convert(self, value: Any) -> object:
        self.left -= len(", ")
        if self.left < 0:
            raise TooLarge
        if value is None or type(value) in (str, int, bool, float):
            self.left -= len(str(value))
            return None if isinstance(value, float) and not math.isfinite(value) else value
        if isinstance(value, dict) or is_instance(value, "pandas", "DataFrame"):
            return {self.key(key): self.convert(item) for key, item in value.items()}
        if isinstance(value, (list, tuple)) or is_instance(value, "pandas", "Series"):
            return [self.convert(item) for item in value]
        if is_instance(value, "numpy", "ndarray") and value.ndim:
            return [self.convert(item) for item in value]
        self.left += len(", ")  # it is counted again
        return self.convert(self.simplify(value))

    def key(self, key: object) -> object:
        return self.convert(str(key) if isinstance(key, tuple) else key)

    def simplify(self, value: Any) -> object:
        if type(value).__name__ in ("NAType", "NaTType"):  # pandas' missing values
            return None
        if isinstance(value, (datetime.date, datetime.time)):
            return value.isoformat()
        if isinstance(value, enum.Enum):
            return value.value
        if isinstance(value, bytes):
            return base64.b64encode(value).decode()
        if is_instance(value, "numpy", "datetime64") or is_instance(value, "uuid", "UUID"):
            return str(value)
        if is_instance(value, "numpy", "generic") or is_instance(value, "numpy", "ndarray"):
            return value.item()
        if dataclasses.is_dataclass(value) and not isinstance(value, type):
            return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        for base in (str, int, float):
            if isinstance(value, base):
                return base(value)
        if self.unknown_as_text:
            return str(value)
        raise TypeError(f"{type(value)} has no form in JSON")
