"""Tasks with several services, in a class from --evaluations."""

import os
import shutil
from pathlib import Path

from omnia_sandboxes import Sandbox
from support import GATE, PLUGIN, REWARD, RUNTIME, eventually, kubectl, open_gate, sandboxes, write_task

SHOP = Path(__file__).parent.parent / "shop"
APP = os.environ["TEST_IMAGES"] + "/app"
ORACLE = ("--agent", "oracle", *PLUGIN)
STORE = {"docker-compose.yaml": "services: {store: {image: $TEST_IMAGES/small, command: httpd -f -h /etc}}"}


def collecting(service, command):
    """Returns the part of task.toml that saves the output of a command in a service."""
    return f"""
        [[verifier.collect]]
        service = "{service}"
        command = "({command}) >/tmp/evidence"
        [[artifacts]]
        service = "{service}"
        source = "/tmp/evidence"
    """


def evidence(job):
    [file] = job.folder.glob("*/artifacts/**/evidence")
    return file.read_text().strip()


def test_the_shop(start_job, tasks):
    count = collecting("shop_db", "psql -h localhost -U postgres -Atc 'select count(*) from products'")
    solution = "exec >/tmp/answer\n" + (SHOP / "check.sh").read_text()
    write_task(tasks / "shop", count, image=APP, solution=solution, test=f"grep -x teapot /tmp/answer && {REWARD}")
    shutil.copytree(SHOP, tasks / "shop/environment")

    job = start_job(tasks, *ORACLE)

    assert job.outcomes() == {"shop": (1, None)}
    assert evidence(job) == "1"


def test_the_agents_processes_end_before_evidence_is_collected_for_a_separate_verifier(start_job, tasks):
    look = collecting("store", "a=$(wc -l </tmp/log); sleep 2; echo $((a > 0)) $(($(wc -l </tmp/log) - a))")
    compose = "services: {store: {image: $TEST_IMAGES/small, command: sh -c 'httpd -fv 2>/tmp/log'}}"
    solution = "curl -s store; (while sleep 0.1; do curl -s store; done) >/dev/null 2>&1 &"
    config = '[verifier]\nenvironment_mode = "separate"' + look
    write_task(tasks / "busy", config, image=APP, solution=solution, environment={"docker-compose.yaml": compose})

    job = start_job(tasks, *ORACLE)

    assert job.wait() == 0
    assert evidence(job) == "1 0"


def test_a_network_policy_applies_to_every_service(start_job, tasks):
    fetch = f"curl -fsS -o /dev/null {os.environ['TEST_MIRROR_URL']}/Packages"
    server = f"sh -c 'while sleep 0.1; do {fetch}; echo $$? >>/tmp/codes; done'"
    compose = f'services: {{poller: {{image: {APP}, command: "{server}", healthcheck: {{test: test -s /tmp/codes}}}}}}'
    config = '[agent]\nnetwork_mode = "no-network"' + collecting("poller", "uniq /tmp/codes | head -n 2")
    write_task(tasks / "cut", config, image=APP, solution="sleep 3", environment={"docker-compose.yaml": compose})
    refused = start_job(tasks, *ORACLE)
    assert refused.wait() == 1
    assert "shared-localhost (error)" in refused.output

    job = start_job(tasks, *ORACLE, OMNIA_SANDBOX_ACCEPT="starved,network,shared-localhost")

    assert job.outcomes() == {"cut": (1, None)}
    assert [code == "0" for code in evidence(job).split()] == [True, False]


def test_a_lost_service_is_an_error_and_not_a_score(start_job, tasks):
    write_task(tasks / "lost", image=APP, solution=GATE, environment=STORE)
    job = start_job(tasks, *ORACLE, "--retry-exclude", "RuntimeRequestError")
    session = eventually("the group runs", lambda: sandboxes("running", job=job.name))[0].session
    main = Sandbox.connect(RUNTIME, session, instance="main")
    eventually("the agent waits", lambda: main.files.exists("/tmp/waiting"))

    kubectl("delete", "pod", "--selector=sandbox.omnia/member=store")
    open_gate(main)

    assert job.outcomes() == {"lost": (None, "RuntimeRequestError")}
