"""Looks into the snapshot store's volume, which is a folder of this machine."""

import os
from pathlib import Path

from support import NAMESPACE


def archives() -> list[Path]:
    """Returns the finished archives of the test's namespace."""
    return list(Path(os.environ["TEST_STORE_FOLDER"], NAMESPACE).glob("*"))
