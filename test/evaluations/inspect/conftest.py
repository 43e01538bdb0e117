"""Tests of the provider for Inspect AI. All but test_compose.py need the installation that the environment names."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

# Inspect sends telemetry only to a function that one of these names.
for hook in ("INSPECT_TELEMETRY", "INSPECT_API_KEY_OVERRIDE"):
    os.environ.pop(hook, None)


@pytest.fixture(scope="module")
def anyio_backend() -> str:
    return "asyncio"


@pytest.fixture(autouse=True)
def own_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "data"))
    monkeypatch.setenv("INSPECT_LOG_DIR", str(tmp_path / "logs"))
    monkeypatch.setenv("INSPECT_DISPLAY", "plain")


@pytest.fixture
def inspect(tmp_path: Path) -> Iterator[Callable[..., subprocess.Popen[bytes]]]:
    """Starts the program inspect. Its output goes to the file output, which a failed test shows."""
    started = []

    def start(*arguments: str) -> subprocess.Popen[bytes]:
        with open(tmp_path / "output", "ab") as output:
            program = Path(sys.executable).with_name("inspect")
            # A shell starts its background jobs with SIGINT ignored, which the program would inherit.
            command = ["env", "--default-signal=INT", program, *arguments]
            started.append(subprocess.Popen(command, stdout=output, stderr=output))
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.wait()
    print((tmp_path / "output").read_text()[-20000:])
