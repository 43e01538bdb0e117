"""A folder from a hostile sandbox stays inside its target."""

import errno
import io
import os
import tarfile
import tempfile
import tracemalloc
import unittest
from pathlib import Path
from unittest.mock import patch

from omnia_sandboxes import SandboxError, _archive


def entry(name, kind=tarfile.REGTYPE, link="", size=0, mode=0o644):
    header = tarfile.TarInfo(name)
    header.type, header.linkname, header.size, header.mode = kind, link, size, mode
    return header.tobuf(tarfile.PAX_FORMAT)


def link(name, to):
    return entry(name, tarfile.SYMTYPE, to)


def folder(name):
    return entry(name, tarfile.DIRTYPE)


def file(name, content):
    return entry(name, size=len(content)) + content + bytes(-len(content) % 512)


class Unpacking(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.root = Path(temporary.name)
        self.target = self.root / "target"

    def unpack(self, *entries, max_entries=5):
        return _archive.unpack(io.BytesIO(b"".join(entries) + bytes(1024)), self.target, 1000, max_entries)

    def contents(self):
        return {
            str(path.relative_to(self.target)): path.read_bytes() for path in self.target.rglob("*") if path.is_file()
        }


class HostileArchive(Unpacking):
    def test_refused(self):
        for name, (reason, *entries) in {
            "dots": ("UnsafeArchive", entry("../escaped")),
            "dots in a long name": ("UnsafeArchive", entry("../" + "e" * 200)),
            "absolute": ("UnsafeArchive", entry(f"{self.root}/escaped")),
            "through a link": ("UnsafeArchive", link("up", ".."), entry("up/escaped")),
            "a folder over a link": ("UnsafeArchive", link("here", "."), folder("here")),
            "hard link": ("UnsafeArchive", entry("hard", tarfile.LNKTYPE, "../secret")),
            "pipe": ("UnsafeArchive", entry("pipe", tarfile.FIFOTYPE)),
            "a huge header": ("UnsafeArchive", entry("pax", tarfile.XHDTYPE, size=1 << 30), bytes(1 << 20)),
            "a header that takes long": (
                "UnsafeArchive",
                entry("pax", tarfile.XHDTYPE, size=40960),
                b"1" * 40960,
                entry("a"),
            ),
            "no end": ("Interrupted", entry("cut", size=900)),
            "a huge name": ("UnsafeArchive", entry("n" * 200_000)),
            "endless headers": ("UnsafeArchive", entry("pax", tarfile.XHDTYPE) * 5000),
            "sparse": ("UnsafeArchive", entry("holes", tarfile.GNUTYPE_SPARSE)),
            "garbage after an entry": ("UnsafeArchive", entry("first"), b"x" * 1024),
            "size": ("TooLarge", entry("large", size=1 << 40)),
            "entries": ("TooLarge", *(entry(str(i)) for i in range(6))),
        }.items():
            with self.subTest(name):
                with self.assertRaises(SandboxError) as raised:
                    self.unpack(*entries)
                self.assertEqual(raised.exception.reason, reason)
                self.assertEqual(list(self.root.iterdir()), [self.target])

    def test_links_that_lead_outside_are_left_out(self):
        skipped = self.unpack(
            folder("a"),
            link("a/top", ".."),
            link("a/out", "../.."),
            link("chain", "a/top/.."),
            link("absolute", "/etc"),
        )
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
        response = io.BytesIO(b"".join(map(folder, names)) + bytes(1024))
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        _archive.unpack(response, self.target, 1 << 30, len(names))
        _, peak = tracemalloc.get_traced_memory()
        self.assertTrue((self.target / names[-1]).is_dir())
        self.assertLess(peak, 2 * sum(map(len, names)))


class LocalSystem(Unpacking):
    """What the local system cannot create is skipped, and overwrites nothing."""

    def test_a_name_that_is_too_long(self):
        long = "n" * 300
        skipped = self.unpack(folder(long), file(f"{long}/in", b"1"), file("after", b"2"))
        self.assertEqual((skipped, self.contents()), ([long, f"{long}/in"], {"after": b"2"}))

    def test_names_that_windows_forbids(self):
        names = ["12:00.log", "a\\..\\b", "what?", "NUL", "com1.txt", "dot.", "C:"]
        with patch.object(_archive, "WINDOWS", True):
            skipped = self.unpack(*map(entry, names), link("drive", "C:"), file("console.txt", b"1"), max_entries=9)
        self.assertEqual((skipped, os.listdir(self.target)), ([*names, "drive"], ["console.txt"]))

    def test_a_link_without_the_privilege(self):
        self.unpack(file("name", b"old"))
        with patch.object(Path, "symlink_to", side_effect=OSError(errno.EPERM, "not permitted")):
            self.assertEqual(self.unpack(link("name", "other")), ["name"])
        self.assertEqual(self.contents(), {"name": b"old"})

    def test_names_that_differ_in_case(self):
        def folding(call):
            return lambda path, *rest: call(path.with_name(path.name.lower()), *rest)

        with (
            patch.object(_archive, "_identity", folding(_archive._identity)),
            patch.object(_archive, "_write", folding(_archive._write)),
        ):
            for _ in range(2):  # The second time it replaces the files of the first.
                skipped = self.unpack(file("a", b"1"), file("A", b"2"), folder("d"), folder("D"), file("D/in", b"3"))
                self.assertEqual((skipped, self.contents()), (["A", "D", "D/in"], {"a": b"1"}))

    def test_a_full_disk_is_an_error(self):
        with (
            patch("tempfile.mkstemp", side_effect=OSError(errno.ENOSPC, "full")),
            self.assertRaisesRegex(OSError, "full"),
        ):
            self.unpack(entry("file"))


class ChangingFiles(Unpacking):
    """Each file fills a piece, so the archive pauses within the first."""

    def setUp(self):
        super().setUp()
        self.source = self.root / "source"
        self.source.mkdir()
        self.content = b"x" * (2 * _archive.PIECE_BYTES)
        for name in "abcde":
            (self.source / name).write_bytes(self.content)
        self.pieces = _archive.pack(self.source)
        self.start = next(self.pieces)
        self.first = tarfile.open(fileobj=io.BytesIO(self.start)).next().name

    def test_the_others_arrive(self):
        removed, shrunk, grown, retyped = (self.source / name for name in "abcde" if name != self.first)
        removed.unlink()
        shrunk.write_bytes(b"short")
        grown.write_bytes(self.content + b"more")
        retyped.unlink()
        retyped.mkdir()
        (retyped / "in").write_bytes(b"in")
        _archive.unpack(io.BytesIO(self.start + b"".join(self.pieces)), self.target, 1 << 30, 9)
        wanted = {self.first: self.content, shrunk.name: b"short", grown.name: self.content + b"more"}
        self.assertTrue(self.contents() == {**wanted, f"{retyped.name}/in": b"in"})

    def test_a_large_file_that_shrinks_is_an_error_on_both_sides(self):
        (self.source / self.first).write_bytes(b"")
        self.assertRaisesRegex(OSError, "became shorter", list, self.pieces)
        with self.assertRaisesRegex(SandboxError, f"within '{self.first}', which may have become shorter"):
            _archive.unpack(io.BytesIO(self.start), self.target, 1 << 30, 9)
        self.assertEqual(self.contents(), {})

    def tearDown(self):
        self.pieces.close()
