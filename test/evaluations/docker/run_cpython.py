"""Runs in a container: has CPython test the modules in the arguments, and prints the result of each test."""

import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

# Some tests depend on timing, and the machine is busy. A real difference fails every time.
ATTEMPTS = 3
# On a kernel without this protocol, its tests break the report of all others.
IGNORED = "*UDPLITE*"
OUTCOMES = {"skipped": "skipped", "failure": "failed", "error": "failed"}


def run(module, only):
    with tempfile.TemporaryDirectory() as folder:
        report = Path(folder, "report.xml")
        options = ["--timeout=300", f"--junit-xml={report}", f"--ignore={IGNORED}", *(f"--match={n}" for n in only)]
        command = [sys.executable, "-m", "test", *options, f"test_{module}"]
        ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if f"test_{module} skipped -- " in ended.stdout:
            return {f"test_{module}": "skipped"}
        assert report.exists(), ended.stdout
        cases = ElementTree.parse(report).iter("testcase")
        return {case.get("name"): outcome(case) for case in cases if case.get("name")}


def outcome(case):
    return next((OUTCOMES[child.tag] for child in case if child.tag in OUTCOMES), "passed")


def results_of(module):
    results = run(module, [])
    assert results, f"test_{module} has run no test"
    for _ in range(ATTEMPTS - 1):
        if failed := [name for name, result in results.items() if result == "failed"]:
            results.update(run(module, failed))
    return results


for module in sys.argv[1:]:
    for name, result in results_of(module).items():
        print(f"{name.replace(' ', '_')}: {result}", flush=True)
