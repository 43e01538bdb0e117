"""A trial gets Docker's reward, or an error. The default is strict mode and an --evaluations class."""

import os

from support import PLUGIN, REWARD, write_task

IMAGES = os.environ["TEST_IMAGES"]
APP = f"{IMAGES}/app"
ORACLE = ("--agent", "oracle", *PLUGIN)
ORDINARY = {"OMNIA_SANDBOX_RUNTIME": "ordinary", "OMNIA_SANDBOX_TOKEN": ""}
OFFLINE = 'network_mode = "no-network"\n'
DOWNLOAD = f"apt-get update && apt-get install --yes tmux && {REWARD}"
UNPACK = f"cd /tmp; touch file; tar --owner=:197609 --group=:197609 -cf a.tar file && tar -xf a.tar && {REWARD}"
OF_SERVICE = f'[[ "$(id -un) $(</tmp/entered)" == "www-data www-data sh -c sleep infinity" ]] && {REWARD}'
COMPOSE = """services:
  main:
    build: {context: "${CONTEXT_DIR}", args: [WORD=built], target: wanted}
    image: ${MAIN_IMAGE_NAME}
    command: [sh, -c, "echo $$LEVEL >/started; sleep infinity"]
    healthcheck: {test: test -s /started}
    environment: [LEVEL=compose, OTHER=compose]
    working_dir: /srv
    hostname: shop
    ulimits: {nofile: 999}
    volumes: ["${HOST_VERIFIER_LOGS_PATH}:${ENV_VERIFIER_LOGS_PATH}"]
    deploy: {resources: {limits: {cpus: "${CPUS}", memory: "${MEMORY}"}}}
"""


def write_built(folder, dockerfile, config="", test=REWARD, **files):
    write_task(folder, OFFLINE + config, image=None, environment={"Dockerfile": dockerfile, **files}, test=test)


def test_correct_solutions_score_1(start_job, tasks):
    write_task(tasks / "download", image=APP, test=DOWNLOAD)
    write_task(tasks / "unpack", OFFLINE, image=APP, test=UNPACK)
    write_task(tasks / "refused", image=APP, test=f"curl https://other.example.com || {REWARD}")
    write_task(tasks / "service", OFFLINE, image=f"{APP}-service", test=OF_SERVICE)
    write_built(tasks / "inherited", f"FROM {APP}-service", test=OF_SERVICE)
    copying = f"FROM {APP}\nCOPY --from={IMAGES}/no-shell /tool /"
    write_built(tasks / "copied", copying, test=f"[ -x /tool ] && {REWARD}")
    seen = '"$(</word) $(</started) $OTHER $PWD $(ulimit -n)" == "built task compose /srv 999"'
    write_built(
        tasks / "composed",
        f"FROM {APP} AS wanted\nARG WORD\nRUN echo $WORD >/word\nFROM scratch",
        'memory_mb = 300\nenv = {LEVEL = "task"}',
        f"getent hosts shop && [[ {seen} ]] && {REWARD}",
        **{"docker-compose.yaml": COMPOSE},
    )

    job = start_job(tasks, *ORACLE, OMNIA_SANDBOX_ACCEPT="starved,network")

    assert job.outcomes() == {task.name: (1, None) for task in tasks.iterdir()}
    print(job.output)
    assert "network (accepted) in " in job.output
    assert "sandbox.omnia/egress-proxy" in job.output
    assert "Difference from Docker: tar-owners" in job.logs("unpack*/trial.log")
    assert "No Connection of this sandbox allows other.example.com" in job.logs("refused*/trial.log")


def test_an_ordinary_class_is_refused_for_its_network_and_its_reservations(start_job, tasks):
    write_task(tasks / "download", image=APP, test=DOWNLOAD)
    write_task(tasks / "large", OFFLINE + "cpus = 4\nmemory_mb = 8192", image=APP)

    job = start_job(tasks, *ORACLE, **ORDINARY)

    assert job.wait() == 1
    print(job.output)
    for words in ("network (error) in download", "only 200m of 4 cpu", "only 1Gi of 8Gi", "ACCEPT=network,reservation"):
        assert words in job.output
    assert not list(job.folder.glob("*/config.json"))


def test_without_the_plugin_each_trial_is_checked(start_job, tasks):
    write_task(tasks / "download", image=APP, test=DOWNLOAD)
    write_task(tasks / "unpack", OFFLINE, image=APP, test=UNPACK)

    job = start_job(tasks, "--agent", "oracle", **ORDINARY)

    assert job.outcomes() == {"download": (None, "RuntimeRequestError"), "unpack": (1, None)}
    assert "network: Docker would reach" in job.results()["download"]["exception_info"]["exception_message"]


def test_the_plugin_refuses_what_the_class_or_the_builder_would(start_job, tasks):
    write_built(tasks / "forbidden", "FROM registry.example.com/forbidden")
    write_built(tasks / "secret", f"FROM {APP}\nRUN --mount=type=secret,id=a true")
    write_task(tasks / "huge", OFFLINE + "cpus = 64", image=APP)

    job = start_job(tasks, *ORACLE, OMNIA_SANDBOX_STRICT="0")

    assert job.wait() == 1
    print(job.output)
    for words in ("forbidden: settings.image is", "line 2: RUN --mount", "huge: settings.cpu is 64"):
        assert words in job.output
    assert not list(job.folder.glob("*/config.json"))
