"""Writes tasks for both harnesses, and runs each harness's own command with Docker or with sandboxes."""

import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from inspect_ai.log import read_eval_log

IMAGE = os.environ["TEST_IMAGE"]
AT_ONCE = "4"
TASK_SECONDS = 720
# Harbor reports its use, litellm downloads a price list, and Inspect calls the functions that these two hooks name.
QUIET = {
    "HARBOR_TELEMETRY": "off",
    "LITELLM_LOCAL_MODEL_COST_MAP": "True",
    "INSPECT_TELEMETRY": "",
    "INSPECT_API_KEY_OVERRIDE": "",
    "DOCKER_CLI_HINTS": "false",
}
# Inspect's Docker provider refuses them without this.
WRITABLE_MOUNTS = {"x-inspect_docker_sandbox": {"unsafe_allow_writable_host_mounts": True}}


@dataclass
class Task:
    """The test prints a line "NAME: VALUE" for each fact. The reward is 1 if it exits with 0."""

    name: str
    test: str
    solution: str = ""
    # The instructions that follow FROM.
    dockerfile: str = ""
    # The keys of the main service, and the other services. "MAIN" in any text stands for the main service's name.
    service: dict = field(default_factory=dict)
    others: dict = field(default_factory=dict)
    files: dict = field(default_factory=dict)
    harnesses: tuple = ("harbor", "inspect")

    def environment(self, main, compose_file, keys):
        """Returns the files of its environment. keys are those that the harness needs in the main service."""
        others = {name: {"image": IMAGE, **service} for name, service in self.others.items()}
        document = {"services": {main: {**keys, **self.service}, **others}, **WRITABLE_MOUNTS}
        files = {compose_file: yaml.safe_dump(document), **self.files}
        if self.dockerfile:
            files["Dockerfile"] = f"FROM {IMAGE}\n{self.dockerfile}"
        return files


@dataclass
class Result:
    """facts has the reward too. differences are the names in the sample's log."""

    facts: dict
    differences: set
    error: str | None


def result_of(reward, output, differences, error):
    facts = dict(re.findall(r"(?m)^(\S+): ?(.*)$", output))
    return Result({**facts, "reward": str(reward)}, set(differences), error)


def write(folder, files, main):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(re.sub(r"\bMAIN\b", main, text))


def run(folder, *command):
    # A shell starts its background jobs with these signals ignored, which the harness would inherit.
    command = ["env", "--default-signal=INT,QUIT", *map(str, command)]
    variables = {**os.environ, **QUIET, "HOME": str(folder), "COLUMNS": "300"}
    ended = subprocess.run(
        command, cwd=folder, env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout + ended.stderr


def harbor(folder, tasks, in_docker):
    for task in tasks:
        image = "" if task.dockerfile else f'docker_image = "{IMAGE}"'
        limits = "".join(f"[{phase}]\ntimeout_sec = {TASK_SECONDS}\n" for phase in ("agent", "verifier"))
        environment = task.environment("main", "docker-compose.yaml", {})
        files = {
            "task.toml": f"{limits}[environment]\n{image}\n",
            "instruction.md": "Do what the solution does.\n",
            "solution/solve.sh": f"#!/bin/bash\n{task.solution}",
            "tests/test.sh": f"#!/bin/bash\n(\n{task.test}\n)\necho $(($? == 0)) >/logs/verifier/reward.txt\n",
            **{f"environment/{name}": text for name, text in environment.items()},
        }
        write(folder / "tasks" / task.name, files, "main")
    provider = ["docker"] if in_docker else ["omnia_sandboxes.harbor:OmniaEnvironment"]
    options = ["--path", "tasks", "--agent", "oracle", "--job-name", "job", "--n-concurrent", AT_ONCE, "--yes"]
    run(folder, os.environ["TEST_HARBOR"], "run", *options, "--env", *provider)
    return dict(map(harbor_result, folder.glob("jobs/job/*/result.json")))


def harbor_result(file):
    def text(pattern):
        return "".join(each.read_text() for each in file.parent.glob(pattern))

    trial = json.loads(file.read_text())
    reward = trial["verifier_result"] and int(trial["verifier_result"]["rewards"]["reward"])
    differences = re.findall(r"Difference from Docker: ([\w-]+)", text("trial.log"))
    error = trial["exception_info"] and trial["exception_info"]["exception_message"]
    return trial["task_name"], result_of(reward, text("verifier/test-stdout.txt"), differences, error)


def inspect(folder, tasks, in_docker):
    for task in tasks:
        source = {"build": "."} if task.dockerfile else {"image": IMAGE, "x-local": True}
        usual = {**source, "command": "tail -f /dev/null", "init": True}
        environment = task.environment("default", "compose.yaml", usual)
        write(folder / "tasks" / task.name, {**environment, "solve.sh": task.solution, "test.sh": task.test}, "default")
    program, definition = Path(sys.executable).with_name("inspect"), Path(__file__).with_name("inspect_task.py")
    (folder / definition.name).write_text(definition.read_text())
    options = ["--model", "mockllm/model", "--display", "plain", "--no-fail-on-error", "--max-samples", AT_ONCE]
    provider = [] if in_docker else ["--sandbox", "omnia"]
    output = run(folder, program, "eval", definition.name, "-T", f"timeout={TASK_SECONDS}", *options, *provider)
    [file] = folder.glob("logs/*.eval")
    log = read_eval_log(str(file), resolve_attachments=True)
    assert log.status == "success", output[-3000:]
    return {sample.id: inspect_result(sample) for sample in log.samples}


def inspect_result(sample):
    events = [event for event in sample.events if event.event == "info" and event.source == "omnia"]
    differences = [each["name"] for event in events for each in event.data["differences"]]
    if sample.error:
        return result_of(None, "", differences, sample.error.message)
    [score] = sample.scores.values()
    return result_of(score.value, score.explanation, differences, None)
