"""What a sandbox cannot provide is refused by name."""

import pytest
from omnia_sandboxes._evaluations.container import Image
from omnia_sandboxes.harbor import OmniaEnvironment
from omnia_sandboxes.harbor._task import image_defaults
from support import PLUGIN, write_task


def compose(services):
    return {"docker-compose.yaml": f"services: {services}"}


def test_the_plugin_names_every_unsupported_task_before_any_trial_runs(start_job, tasks):
    write_task(tasks / "supported", environment={"Dockerfile": "FROM scratch", **compose("{main: {build: .}}")})
    write_task(tasks / "database", environment=compose("{main: {}, postgres: {image: postgres}}"))
    write_task(tasks / "privileged", environment=compose("{main: {privileged: true}}"))
    write_task(tasks / "capable", environment=compose("{main: {cap_add: [NET_ADMIN]}}"))
    write_task(tasks / "malformed", environment=compose("["))
    write_task(tasks / "training", "gpus = 1")
    write_task(tasks / "listed", 'network_mode = "allowlist"\nallowed_hosts = ["example.com"]')
    write_task(tasks / "switching", '[verifier]\nnetwork_mode = "allowlist"\nallowed_hosts = ["late.example.com"]')
    write_task(tasks / "range", 'network_mode = "allowlist"\nallowed_hosts = ["192.0.2.0/24"]')
    staged = {"Dockerfile": "FROM scratch", **compose("{main: {build: {ssh: [default]}}}")}
    write_task(tasks / "staged", image=None, environment=staged)
    write_task(tasks / "windows", 'os = "windows"')
    (tasks / "windows/tests/test.bat").write_text("")
    steps = '[verifier]\nenvironment_mode = "separate"\n[[steps]]\nname = "one"\n[[steps]]\nname = "two"'
    write_task(tasks / "steps", steps)
    for step in ("one", "two"):
        (tasks / "steps/steps" / step).mkdir(parents=True)
        (tasks / "steps/steps" / step / "instruction.md").write_text("Do nothing.")
    expected = {
        "database": "does not permit groups",
        "privileged": "never privileged",
        "capable": "cap_add is not supported",
        "malformed": "not valid YAML",
        "training": "GPUs",
        "listed": "allows example.com",
        "switching": "allows late.example.com",
        "range": "CIDR",
        "staged": "build.ssh is not supported",
        "windows": "the operating system windows",
    }

    job = start_job(tasks, *PLUGIN)

    assert job.wait() == 1
    lines = job.output.partition("No trial has run.")[2].splitlines()[1:]
    refusals = dict(line.strip().split(": ", 1) for line in lines)
    assert refusals.keys() == expected.keys(), job.output
    for task, words in expected.items():
        assert words in refusals[task]
    assert not list(job.folder.glob("*/config.json"))
    assert "needs two sandboxes at once" in job.output


def test_without_the_plugin_an_unsupported_task_stops_the_job_and_gets_no_score(start_job, tasks):
    write_task(tasks / "training", "gpus = 1")

    job = start_job(tasks)

    assert job.wait() == 1
    assert "cannot run training, which has GPUs" in job.output
    assert not list(job.folder.glob("*/result.json"))


@pytest.mark.parametrize(
    ("variables", "words"),
    [
        ({"OMNIA_SANDBOX_RUNTIME": ""}, "set OMNIA_SANDBOX_RUNTIME"),
        ({"OMNIA_SANDBOX_TOKEN": "wrong"}, "token"),
    ],
)
def test_a_wrong_setup_starts_no_job(start_job, tasks, variables, words):
    write_task(tasks / "supported")

    job = start_job(tasks, **variables)

    assert job.wait() == 1
    assert words in job.output.partition("Omnia sandboxes are not available")[2], job.output
    assert not job.folder.exists()


@pytest.mark.parametrize(
    ("dockerfile", "expected"),
    [
        ("FROM a\nUSER app\nuser 1000:1000\n# USER other", Image("1000:1000")),
        ("FROM a AS build\nUSER app\nFROM b", Image()),
        ("FROM --platform=linux/amd64 a AS base\nUSER app\nFROM base", Image("app")),
        ("FROM a\nRUN echo \\\n# a comment\n  USER app", Image()),
        ("FROM a\nUSER app\nRUN python3 <<'END'\nfrom os import path\nEND\n", Image("app")),
        ('FROM a\r\nENTRYPOINT ["/start", \\\r\n "now"]\r\n', Image(None, ("/start", "now"))),
        ("FROM a\nENTRYPOINT start now", Image(None, ("/bin/sh", "-c", "start now"))),
    ],
)
def test_user_and_entrypoint_are_those_of_the_last_stage(tmp_path, dockerfile, expected):
    (tmp_path / "Dockerfile").write_text(dockerfile)
    assert image_defaults(tmp_path) == expected


def test_a_wrong_option_is_refused_with_the_public_import_path():
    with pytest.raises(ValueError, match=r"omnia_sandboxes\.harbor:OmniaEnvironment"):
        OmniaEnvironment.preflight({"runtmie": "my-agent"})
