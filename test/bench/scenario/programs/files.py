"""Writes COUNT files with BYTES in all into a new folder: files.py FOLDER COUNT BYTES.

The content is cut from the programs, libraries and sources in /usr, so it compresses as installed software does. Most
files are small and a few are large. The same system gets the same files each time.
"""

import os
import random
import sys
from collections.abc import Iterator

FILES_PER_FOLDER = 100


def blocks() -> Iterator[bytes]:
    """Yields the content of /usr, again and again."""
    while True:
        for folder, folders, names in os.walk("/usr"):
            folders.sort()
            for name in sorted(names):
                path = os.path.join(folder, name)
                if os.path.islink(path) or not os.path.isfile(path) or not os.access(path, os.R_OK):
                    continue
                with open(path, "rb") as file:
                    while block := file.read(1 << 20):
                        yield block


def sizes(count: int, total: int) -> list[int]:
    seeded = random.Random(1)
    weights = [seeded.lognormvariate(0, 1.5) for _ in range(count)]
    scale = total / sum(weights)
    out = [int(weight * scale) for weight in weights]
    out[-1] += total - sum(out)
    return out


def write(root: str, count: int, total: int) -> None:
    source = blocks()
    block = memoryview(b"")
    for i, missing in enumerate(sizes(count, total)):
        folder = os.path.join(root, str(i // FILES_PER_FOLDER))
        if i % FILES_PER_FOLDER == 0:
            os.makedirs(folder)
        with open(os.path.join(folder, str(i)), "wb") as file:
            while missing > 0:
                block = block or memoryview(next(source))
                written = file.write(block[:missing])
                block = block[written:]
                missing -= written


if __name__ == "__main__":
    write(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
