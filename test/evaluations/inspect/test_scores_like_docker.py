"""A sample gets Docker's score, or an error. The default is strict mode and an --evaluations class."""

import asyncio
import math
import os
import re
import shlex
import subprocess
from pathlib import Path

import pytest
from inspect_ai import Task, eval
from inspect_ai._util.error import PrerequisiteError
from inspect_ai.dataset import Sample
from inspect_ai.log import read_eval_log
from inspect_ai.scorer import match
from inspect_ai.solver import solver
from inspect_ai.util import sandbox
from omnia_sandboxes import Client, Sandbox, SandboxError
from omnia_sandboxes.inspect_ai import OmniaConfig
from support import kubectl, pods_of, started, wait_for

IMAGES = os.environ["TEST_IMAGES"]
NAMESPACE = os.environ["OMNIA_SANDBOX_NAMESPACE"]
WHO = "echo $(id -un) / $(cat /tmp/entered)"


@pytest.fixture(autouse=True)
def use(monkeypatch):
    monkeypatch.delenv("OMNIA_SANDBOX_TOKEN")  # It is only for one runtime, unlike the kubeconfig.

    def set_variables(**variables):
        for name, value in variables.items():
            monkeypatch.setenv("OMNIA_SANDBOX_" + name.upper(), value + ",starved" if name == "accept" else value)

    return set_variables


def compose(image, keys="", name="compose.yaml", network="none"):
    image = f"image: '{IMAGES}/{image}'," if image else ""
    Path(name).write_text(f"services:\n  default: {{{image} network_mode: {network}, {keys}}}")
    return name


@solver
def run_input():
    async def solve(state, generate):
        state.output.completion = await output(sandbox(), state.input_text)
        return state

    return solve


async def output(environment, script):
    result = await environment.exec(["sh", "-c", script], timeout=120)
    print(result.stderr)
    return result.stdout.strip()


def evaluate(script, target="right", of_task="docker", of_sample=None):
    sample = Sample(script, target=target, sandbox=of_sample)
    task = Task([sample], solver=run_input(), scorer=match("exact"), sandbox=of_task)
    [log] = eval(task, model="mockllm/model", sandbox="omnia")
    return log


def score(log):
    assert log.status == "success", log.error.traceback
    print(log.samples[0].output.completion)
    return log.results.scores[0].metrics["accuracy"].value


def refusal(log):
    assert not any(sample.scores for sample in log.samples or ())
    return log.error.message


def differences(log):
    [sample] = read_eval_log(log.location, resolve_attachments=True).samples
    events = [event for event in sample.events if event.event == "info" and event.source == "omnia"]
    return {each["name"]: each["detail"] for event in events for each in event.data["differences"]}


def test_a_task_without_a_configuration_gets_inspects_image():
    log = evaluate("python")
    assert score(log) == 1
    assert "no-configuration" in differences(log)


@pytest.mark.parametrize("of_task", [None, ("docker", "compose.yaml")])
def test_a_samples_compose_file_may_have_any_name(of_task):
    compose("small", "environment: [FILE=wrong]")
    own = ("docker", compose("small", "environment: [FILE=right]", "sample_7.yaml"))
    assert score(evaluate("echo $FILE", of_task=of_task, of_sample=own)) == 1


@pytest.mark.parametrize("name", ["own-compose.yaml", "unrecognised.yaml"])
def test_a_compose_file_in_the_current_folder_does_not_replace_the_tasks_own(name, capsys):
    compose("small", "environment: [FILE=wrong]")
    own = ("docker", compose("small", "environment: [FILE=right]", name))
    assert score(evaluate("echo $FILE", of_task=own)) == 1
    assert f"{name}: {IMAGES}/small" in capsys.readouterr().err


@pytest.mark.parametrize(("runtime", "strict"), [("my-agent", "0"), ("ordinary", "")])
def test_an_images_own_settings_apply(use, runtime, strict):
    use(runtime=runtime, strict=strict)
    compose("small-service")
    assert score(evaluate(WHO, "www-data / www-data sleep 600")) == 1


@pytest.mark.parametrize(
    ("dockerfile", "expected"),
    [
        ("", "www-data / www-data sleep 600"),
        ('USER root\nCMD ["sleep", "500"]', "root / root sleep 500"),
        ('ENTRYPOINT ["sh", "-c", "sleep 2; echo own $0 >/tmp/entered"]', "www-data / own sh"),
        ("ENTRYPOINT sleep 2; touch up\nHEALTHCHECK --retries=9 CMD rm up && echo up >entered", "www-data / up"),
    ],
)
def test_a_dockerfile_inherits_them_and_is_built_despite_an_image(dockerfile, expected):
    Path("Dockerfile").write_text(f"FROM {IMAGES}/small-service\n{dockerfile}")
    compose("only-a-name", "build: .")
    assert score(evaluate(WHO, expected)) == 1


def test_without_strict_mode_an_ordinary_class_only_reports(use, capsys):
    use(runtime="ordinary", strict="0")
    compose("small-service", "build: ., cpus: 2, ports: ['80']", network="bridge")

    log = evaluate(WHO, "root /")

    assert score(log) == 1
    of_every_sandbox = {"capabilities", "cpu-variables", "pid-1", "pod"}
    of_class = {"network", "reservation", "size", "variables", "tar-owners"}
    assert differences(log).keys() == {"defaults", "ports", *of_class, *of_every_sandbox}
    printed = capsys.readouterr().err
    for words in ("Docker would build it", "USER www-data, ENTRYPOINT or CMD, HEALTHCHECK", "only 100m of 2 cpu"):
        assert words in printed
    assert "pid-1" not in printed


def test_a_refused_host_is_stored_with_the_sample(use):
    use(accept="network")
    compose("app", network="bridge")

    log = evaluate("curl --silent https://other.example.com; echo $?", "6")

    assert score(log) == 1
    assert "name-server" in differences(log)
    [sample] = read_eval_log(log.location, resolve_attachments=True).samples
    [notice] = [each.data["notice"] for each in sample.events if each.event == "info" and "notice" in each.data]
    assert "No Connection of this sandbox allows other.example.com" in notice


def test_a_class_with_proxy_variables_is_refused_with_the_command_that_mends_it(use, capsys):
    kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "--patch", "spec: {transparentNetwork: false}")
    use(accept="network")
    compose("app", network="bridge")
    has_variables = "[ -z $https_proxy ]; echo $?"

    assert "proxy-variables" in refusal(evaluate(has_variables, "1"))
    printed = capsys.readouterr().err
    assert "Traceback" not in printed
    subprocess.run(re.search("kubectl sandbox allow -n .*", printed)[0].split(), check=True)

    log = evaluate(has_variables, "0")
    assert score(log) == 1
    assert "proxy-variables" not in differences(log)


def test_a_starved_sample_is_an_error_although_its_answer_is_right(monkeypatch):
    monkeypatch.delenv("OMNIA_SANDBOX_ACCEPT")
    compose("app", "cpuset: '0'")
    spin = "timeout 5 sh -c 'while :; do :; done'; echo right"
    runtime = os.environ["OMNIA_SANDBOX_RUNTIME"]
    with Sandbox.create(
        runtime, image=f"{IMAGES}/app", cpu=0.5, client=Client.from_kubeconfig(namespace=NAMESPACE)
    ) as other:
        other.commands.run("taskset -c 0 sh -c 'while :; do :; done'", background=True)
        log = evaluate(spin)
    assert re.match(r"the sandbox has waited \d", differences(log)["starved"])
    [sample] = log.samples
    assert sample.output.completion == "right"
    assert "Run fewer samples at once" in sample.error.message
    assert all(math.isnan(each.value) for each in sample.scores.values())


def test_a_process_of_a_service_that_is_killed_at_the_classs_memory_limit_is_a_fault():
    limit = "spec: {resources: {limits: {memory: %s}}}"
    kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "--patch", limit % "300Mi")
    compose("app", "command: [sh, -c, 'sleep 3; tail /dev/zero; touch /tmp/done; sleep 600']")
    try:
        [sample] = evaluate("until [ -e /tmp/done ]; do sleep 0.1; done; echo right").samples
    finally:
        kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "--patch", limit % "16Gi")
    assert "killed at the class's memory limit" in sample.error.message


def test_the_command_in_the_refusal_of_an_image_allows_it(use):
    Path("Dockerfile").write_text("FROM sandbox.omnia/tasks/app:dev")
    use(accept="unread-image")
    command = re.search(r"kubectl patch .*?\]'", refusal(evaluate("echo right")))[0]
    subprocess.run(shlex.split(command), check=True)
    wait_for("the class to allow the image", lambda: evaluate("echo right").status == "success")


def test_an_omnia_config_keeps_its_meaning():
    native = ("omnia", OmniaConfig(image=f"{IMAGES}/small-service", network=True))
    assert score(evaluate(WHO, "root /", of_task=native)) == 1


def test_an_image_that_cannot_be_read_is_an_error(monkeypatch, tmp_path):
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    Path("config.json").write_text("{}")
    compose("small")
    assert "unread-image" in refusal(evaluate("echo right"))


def test_files_of_unmapped_owners_are_an_error_until_that_is_accepted(use):
    compose("from-windows")
    assert "idsPerPod" in refusal(evaluate("echo right"))
    use(accept="unmapped-owners")
    log = evaluate("chmod 600 /data || echo right")
    assert score(log) == 1
    assert "'/data'" in differences(log)["unmapped-owners"]


@pytest.mark.parametrize(
    ("dockerfile", "words"),
    [
        ("FROM registry.example.com/forbidden", "allowedSettings.images"),
        (f"FROM {IMAGES}/small\nCOPY --from=registry.example.com/forbidden /a /a", "allowedSettings.images"),
        (f"FROM {IMAGES}/small\nRUN --mount=type=ssh true", "line 2"),
        (f"FROM {IMAGES}/small\nRUN true", "network: Docker would build with the internet"),
    ],
)
def test_a_dockerfile_is_checked_before_the_first_sample(dockerfile, words):
    Path("Dockerfile").write_text(dockerfile)
    log = evaluate("echo right")
    assert words in refusal(log)
    assert not log.samples


def test_a_later_task_with_the_same_file_is_checked_before_its_first_sample():
    compose("small", "mem_limit: '${SAMPLE_METADATA_MEMORY}'")
    tasks = [
        Task([Sample("true", metadata={"memory": memory})], solver=run_input(), sandbox="docker", name=memory)
        for memory in ("100m", "100g")
    ]
    small, large = eval(tasks, model="mockllm/model", sandbox="omnia", max_tasks=1)
    assert small.status == "success"
    assert "allowedSettings.maxMemory" in refusal(large)
    assert not large.samples


@pytest.mark.anyio
async def test_a_named_size_is_reserved():
    async with started(compose("small", "cpus: 0.5, mem_limit: 1g")) as environment:
        [pod] = pods_of(environment.sandbox.session)
    requests = pod["spec"]["containers"][0]["resources"]["requests"]
    assert (requests["cpu"], requests["memory"]) == ("500m", "1Gi")


@pytest.mark.anyio
@pytest.mark.parametrize("image", ["small", "app"])
async def test_shm_ulimits_and_restart_are_honoured(image):
    keys = """shm_size: 200m, user: www-data, restart: on-failure, environment: [a.b=* c],
      ulimits: {nofile: {soft: 300, hard: 400}, nproc: 5000, stack: 4194304, core: 1024},
      command: [sh, -c, 'ulimit -n >>/tmp/starts; [ $$(wc -l </tmp/starts) = 3 ]'],
      healthcheck: {test: '[ $$(wc -l </tmp/starts) = 3 ]'}"""
    async with started(compose(image, keys)) as environment:
        shm = await output(environment, "cd /dev/shm; stat -c %a .; echo $(($(stat -fc %b*%S .) >> 20))")
        assert shm == "1777\n200"
        assert await output(environment, "cat /tmp/starts") == "300\n300\n300"
        assert "a.b=* c\n" in (await environment.exec(["env"])).stdout
        limits = await output(environment, "tr -s ' ' </proc/self/limits")
    for limit in ("files 300 400", "processes 5000 5000", "stack size 4194304 4194304", "core file size 1024 1024"):
        assert limit in limits


@pytest.mark.anyio
@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ("ulimits: {nofile: {soft: 100, hard: 4000000000}}", "nofile is lowered"),
        ("restart: always, command: [sh, -c, exit 3], healthcheck: {test: 'false'}", "has exited with 3"),
        ("cpuset: 0-999", "cpuset: the task asks for 1000 particular CPUs"),
        ("expose: [53]", "dns-port"),
        ("healthcheck: {interval: 1s}", "healthcheck.test is missing"),
    ],
)
async def test_a_setting_that_does_not_take_effect_is_an_error(keys, words):
    with pytest.raises((SandboxError, PrerequisiteError), match=words):
        async with started(compose("small", keys)):
            pass


@pytest.mark.anyio
async def test_extra_hosts_hold_despite_the_proxy(use):
    use(accept="network")
    url = os.environ["TEST_MIRROR_URL"]
    keys = f"hostname: shop, extra_hosts: ['{url.split('/')[2]}:127.0.0.1']"
    async with started(compose("app", keys, network="bridge")) as environment:
        own_address = await output(environment, "hostname -i")
        assert (await output(environment, "getent hosts shop")).split() == [own_address, "shop"]
        assert (await output(environment, "getent hosts 127.0.0.1")).split()[1] == "localhost"
        assert await output(environment, f"curl --silent --fail {url}/Packages; echo $?") == "7"


@pytest.mark.anyio
async def test_an_evicted_template_is_built_again(use):
    use(accept="network")
    Path("Dockerfile").write_text(f"FROM {IMAGES}/small\nRUN cat /proc/sys/kernel/random/uuid >/unique")
    async with started("Dockerfile") as first:
        earlier = await first.read_file("/unique")
        assert "<cache>" in kubectl("get", "sandboxsnapshots")
        kubectl("delete", "sandboxsnapshots", "--all", "--wait=false")
        async with started("Dockerfile") as second:
            assert await second.read_file("/unique") != earlier


@pytest.mark.anyio
async def test_calls_beyond_the_limit_of_a_kubeconfig_wait_outside_their_timeout(caplog):
    async with started(compose("small")) as environment:
        results = await asyncio.gather(*(environment.exec(["sleep", "5"], timeout=15) for _ in range(200)))
    assert [result.returncode for result in results] == [0] * 200
    assert caplog.text.count("To go faster") == 1
