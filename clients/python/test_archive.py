"""A folder from a hostile sandbox stays inside its target."""

import io
import tarfile
import tempfile
import tracemalloc
import unittest
from pathlib import Path

from omnia_sandboxes import SandboxError, _archive


def entry(name, kind=tarfile.REGTYPE, link="", size=0, mode=0o644):
    header = tarfile.TarInfo(name)
    header.type, header.linkname, header.size, header.mode = kind, link, size, mode
    return header.tobuf(tarfile.PAX_FORMAT)


def link(name, to):
    return entry(name, tarfile.SYMTYPE, to)


def folder(name):
    return entry(name, tarfile.DIRTYPE)


class Response(io.BytesIO):
    read_exactly = io.BytesIO.read


class HostileArchive(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.root = Path(temporary.name)
        self.target = self.root / "target"

    def unpack(self, *entries):
        return _archive.unpack(Response(b"".join(entries) + bytes(1024)), self.target, 1000, 5)

    def test_refused(self):
        for name, (reason, *entries) in {
            "dots": ("UnsafeArchive", entry("../escaped")),
            "dots in a long name": ("UnsafeArchive", entry("../" + "e" * 200)),
            "absolute": ("UnsafeArchive", entry(f"{self.root}/escaped")),
            "through a link": ("UnsafeArchive", link("up", ".."), entry("up/escaped")),
            "a folder over a link": ("UnsafeArchive", link("here", "."), folder("here")),
            "hard link": ("UnsafeArchive", entry("hard", tarfile.LNKTYPE, "../secret")),
            "pipe": ("UnsafeArchive", entry("pipe", tarfile.FIFOTYPE)),
            "size": ("TooLarge", entry("large", size=1 << 40)),
            "entries": ("TooLarge", *(entry(str(i)) for i in range(6))),
        }.items():
            with self.subTest(name):
                with self.assertRaises(SandboxError) as raised:
                    self.unpack(*entries)
                self.assertEqual(raised.exception.reason, reason)
                self.assertEqual(list(self.root.iterdir()), [self.target])

    def test_links_that_lead_outside_are_left_out(self):
        skipped = self.unpack(folder("a"), link("a/top", ".."), link("a/out", "../.."), link("chain", "a/top/.."), link("absolute", "/etc"))
        self.assertEqual(skipped, ["a/out", "chain", "absolute"])

    def test_a_link_in_the_target_is_replaced_and_setuid_is_dropped(self):
        self.target.mkdir()
        (self.target / "file").symlink_to(self.root / "escaped")
        self.unpack(entry("file", mode=0o4777))
        self.assertEqual(list(self.root.iterdir()), [self.target])
        self.assertEqual((self.target / "file").lstat().st_mode, 0o100755)

    def test_deep_paths_take_little_more_memory_than_their_length(self) -> None:
        deepest = "/".join(["ab"] * 250)
        names = [deepest[:end] for end in range(2, len(deepest) + 1, 3)] + [f"{deepest}/{i}" for i in range(500)]
        response = Response(b"".join(map(folder, names)) + bytes(1024))
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        _archive.unpack(response, self.target, 1 << 30, len(names))
        _, peak = tracemalloc.get_traced_memory()
        self.assertTrue((self.target / names[-1]).is_dir())
        self.assertLess(peak, 2 * sum(map(len, names)))
