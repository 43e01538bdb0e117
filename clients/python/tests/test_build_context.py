"""Packs the fixture that the Go and TypeScript clients pack too."""

import io
import json
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

from omnia_sandboxes._build_context import pack

FIXTURE = Path(__file__).resolve().parents[2] / "test" / "build-context"


class BuildContext(unittest.TestCase):
    def test_all_clients_pack_the_same_paths_with_the_same_hash(self) -> None:
        tree = (FIXTURE / "tree.sh").read_text("utf-8")
        for case in json.loads((FIXTURE / "cases.json").read_bytes()):
            with self.subTest(case["name"]), tempfile.TemporaryDirectory() as folder:
                subprocess.run(["sh", "-c", tree + case.get("script", "")], cwd=folder, check=True)
                packed = io.BytesIO()

                digest = pack(Path(folder), Path(folder, "Dockerfile"), case["sources"], packed)

                packed.seek(0)
                with tarfile.open(fileobj=packed) as archive:
                    self.assertEqual(archive.getnames(), case["paths"].split())
                self.assertEqual(digest, case["hash"])
