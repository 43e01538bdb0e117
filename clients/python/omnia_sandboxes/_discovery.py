"""Keeps unittest's discovery out of the package."""

from __future__ import annotations


def load_tests(loader: object, tests: object, pattern: str | None) -> object:
    """Without this hook, discovery imports every subpackage, and a provider cannot be imported without its harness."""
    return tests
