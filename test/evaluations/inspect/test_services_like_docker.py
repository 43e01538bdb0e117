"""Tasks with several services, in a class from --evaluations."""

import asyncio
import os
import re
import subprocess
from pathlib import Path

import pytest
from inspect_ai.scorer import CORRECT
from omnia_sandboxes import SandboxError
from omnia_sandboxes.inspect_ai import OmniaSandboxEnvironment
from support import kubectl, objects, only_log, sandboxes, started, wait_for, wait_until_nothing_is_left

TASKS = Path(__file__).with_name("service_tasks.py")
EVAL = ("eval", "--sandbox=omnia", "--model=mockllm/model")


def scores(log):
    assert log.status == "success", log.error
    return [score.value for sample in log.samples for score in sample.scores.values()]


def test_the_shop(inspect):
    process = inspect(*EVAL, f"{TASKS}@shop")
    wait_for("the group to run", lambda: len(sandboxes("running")) == 4 or process.poll() is not None)
    pods = objects("pods", "--selector=sandbox.omnia/group")
    nodes = {pod["metadata"]["labels"]["sandbox.omnia/member"]: pod["spec"]["nodeName"] for pod in pods}
    print(nodes)
    assert process.wait(600) == 0
    assert scores(only_log()) == [CORRECT]
    assert (nodes["main"] != nodes["web"]) == ("TEST_MEMORY" in os.environ)
    wait_until_nothing_is_left()


def compose(default, other):
    Path("compose.yaml").write_text(f"""services:
      default: {{image: $TEST_IMAGES/small, {default}}}
      other: {{image: $TEST_IMAGES/small, {other}}}""")
    return "compose.yaml"


@pytest.mark.anyio
@pytest.mark.parametrize(
    ("default", "other", "error"),
    [
        (
            "depends_on: {other: {condition: service_completed_successfully}}",
            "command: sh -c 'sleep 3; exit 4'",
            "with 4",
        ),
        ("healthcheck: {test: sleep 5}", "command: sh -c 'sleep 3; echo full; exit 5'", "other: .* with 5: full"),
        ("", "healthcheck: {test: 'false', interval: 1s, timeout: 1s, retries: 1}", "other: .* healthcheck"),
        ("depends_on: {other: {condition: service_healthy}}", "", "has no healthcheck"),
        (
            "",
            "command: sh -c 'sleep 0.5; echo broken >&2; false', restart: always",
            "other: .* keeps failing: .*broken",
        ),
    ],
)
async def test_a_service_that_does_not_start_is_an_error(default, other, error, monkeypatch):
    monkeypatch.setattr("omnia_sandboxes._evaluations.services.RESTART_SECONDS", 5)
    with pytest.raises(SandboxError, match=error):
        async with started(compose(default, other)):
            pass
    assert not sandboxes()


@pytest.mark.anyio
async def test_a_service_is_restarted_until_a_built_one_listens():
    Path("Dockerfile").write_text(f"FROM {os.environ['TEST_IMAGES']}/small\nCMD sleep 5; httpd -f -h /etc")
    client = "restart: on-failure, command: 'wget -Y off -O /tmp/got http://files/group'"
    async with started(compose(client, "build: ., container_name: files")) as default:
        assert (await default.exec(["grep", "staff", "/tmp/got"])).success


@pytest.mark.anyio
async def test_a_service_is_reached_by_the_hostname_that_it_announces_with_a_transparent_network(caplog, monkeypatch):
    kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "--patch", "spec: {transparentNetwork: false}")
    broker = "command: sh -c 'hostname >/tmp/name; httpd -f -h /tmp', healthcheck: {test: nc localhost 80 -e true}"
    config = compose("", f"hostname: broker-1, {broker}")
    monkeypatch.setenv("OMNIA_SANDBOX_ACCEPT", "starved,network,proxy-variables,service-names")
    async with started(config) as default:
        assert (await default.exec(["wget", "-Y", "off", "-qO-", "http://broker-1/name"])).stdout == "sandbox\n"
    assert "service-names (accepted)" in caplog.text
    subprocess.run(re.search("kubectl sandbox allow -n .*", caplog.text)[0].split(), check=True)

    caplog.clear()
    async with started(config) as default:
        result = await default.exec(["sh", "-c", "hostname; wget -qO- http://$(wget -qO- http://other/name)/name"])
        assert result.stdout.split() == ["default", "broker-1"]
    assert not re.search("service-names|hostname", caplog.text)


@pytest.mark.anyio
async def test_a_service_that_the_classs_memory_limit_kills_is_an_error():
    kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "--patch=spec: {resources: {limits: {memory: 256Mi}}}")
    config = compose("", "command: sh -c 'nc -l -p 80 -e true; exec tail /dev/zero'")
    services = await OmniaSandboxEnvironment.sample_init("test", config, {})
    await services["default"].exec(["nc", "other", "80"])
    while await services["other"].sandbox.commands.list():
        await asyncio.sleep(0.1)
    with pytest.raises(SandboxError, match="other: .* class's memory limit"):
        await OmniaSandboxEnvironment.sample_cleanup("test", config, services, False)


def test_twenty_groups_against_a_limit_of_ten_finish_although_the_leader_and_a_member_are_killed(inspect):
    kubectl("patch", "agentruntime", "my-agent", "--type=merge", '--patch={"spec": {"sandbox": {"maxConcurrent": 10}}}')
    with pytest.MonkeyPatch.context() as through_kubeconfig:
        through_kubeconfig.delenv("OMNIA_SANDBOX_TOKEN")
        process = inspect(*EVAL, f"{TASKS}@relays", "--max-samples=20", "--retry-on-error=3")
    wait_for("a sample to be held", Path("held").exists)
    victim = Path("held").readlink().name
    assert len(objects("sandboxes.sandbox.omnia")) <= 10 < len(sandboxes())
    claim = f"--field-selector=metadata.name={sandboxes(sample=victim)[0].claim}"
    group = objects("sandboxclaims", claim)[0]["status"]["groupUID"]
    kubectl("delete", "pod", f"--selector=sandbox.omnia/group={group},sandbox.omnia/member=store")
    Path("released").touch()
    wait_for("half of the samples to end", lambda: len(sandboxes()) < 36)
    server = "--selector=app.kubernetes.io/name=sandbox-apiserver"
    assert "deleted" in kubectl("delete", "pods", server, "--grace-period=1", namespace="sandbox-system")

    assert process.wait(900) == 0
    log = only_log()
    assert scores(log) == [CORRECT] * 20
    errors = {str(sample.id): sample.error_retries[0].message for sample in log.samples if sample.error_retries}
    print("retried:", errors)
    assert "member store" in errors[victim]
    wait_until_nothing_is_left()
