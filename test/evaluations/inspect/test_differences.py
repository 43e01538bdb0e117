"""How differences are reported. These tests need no cluster."""

import re
from pathlib import Path

import pytest
from omnia_sandboxes import SandboxError
from omnia_sandboxes._evaluations import cpus
from omnia_sandboxes._evaluations.check import _PROXY, _of_allow_lists
from omnia_sandboxes._evaluations.container import Container
from omnia_sandboxes._evaluations.differences import KINDS, Difference, Policy

PAGE = Path(__file__).parents[3] / "docs/reference/evaluations.md"


def test_the_manual_lists_every_difference_with_its_default_level(monkeypatch):
    monkeypatch.delenv("OMNIA_SANDBOX_STRICT", raising=False)
    monkeypatch.delenv("OMNIA_SANDBOX_ACCEPT", raising=False)
    rows = re.findall(r"(?m)^\| (`.*?) \| (error|note) \|", PAGE.read_text())
    listed = {name: level for names, level in rows for name in re.findall(r"`(.*?)`", names)}
    assert listed == {name: Policy()._level(name) for name in KINDS}


def test_a_listed_host_that_has_only_plain_tcp_is_an_error():
    asked = Container(network=True, allow_lists=(("a.example.com", "b.example.org", "db.example.com"),))

    def errors(plan):
        return [each for each in _of_allow_lists(asked, plan) if each != _PROXY]

    only_tcp = "Docker would reach db.example.com over HTTP too, and the class allows only plain TCP"
    assert errors({"hosts": ["a.example.com", "*.example.org"]}) == [Difference("network", only_tcp)]
    assert errors({"allPublicHosts": True}) == []


def test_the_variables_of_the_cpu_limit_follow_a_cpuset_and_the_images_own_stay():
    of_limit = {"PYTHON_CPU_COUNT": "4", "GOMAXPROCS": "4", "PYTEST_XDIST_AUTO_NUM_WORKERS": "4"}
    assert cpus.after_pinning((0, 1, 2, 3), "0-3;1;8;8;8") == (of_limit, [])
    assert cpus.after_pinning((0, 1), "0-1;;;;") == ({}, [])


def test_a_report_stays_short():
    lines = Policy().describe({f"t{n}": [Difference("ports", f"port {n}")] for n in range(5000)})
    assert lines == ["ports (note) in t0, t1, t2, and 4997 more", "  port 0", "  port 1", "  port 2", "  and 4997 more"]


@pytest.mark.parametrize(("name", "value"), [("OMNIA_SANDBOX_STRICT", "on"), ("OMNIA_SANDBOX_ACCEPT", "netwrok")])
def test_a_mistyped_variable_is_refused(monkeypatch, name, value):
    monkeypatch.setenv(name, value)
    with pytest.raises(SandboxError, match=f"{name} .*{value}"):
        Policy()
