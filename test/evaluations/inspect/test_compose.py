"""What the provider makes of a task's configuration. These tests need no cluster."""

import re
from pathlib import Path

import pytest
from inspect_ai import Task, eval
from inspect_ai._util.error import PrerequisiteError
from inspect_ai.dataset import Sample
from inspect_ai.solver import solver
from inspect_ai.util import ComposeConfig, ComposeService, SandboxEnvironmentSpec
from omnia_sandboxes._evaluations.compose_variables import substitute
from omnia_sandboxes._evaluations.container import Container, Health, Recipe, Volume
from omnia_sandboxes._evaluations.harness import members_of
from omnia_sandboxes.inspect_ai import Healthcheck, OmniaConfig
from omnia_sandboxes.inspect_ai._task import container_of


def resolve(text: str, **metadata: object) -> Container:
    Path("compose.yaml").write_text(text)
    return container_of("compose.yaml", metadata)


def service(keys: str, rest: str = "") -> str:
    return f"services:\n  default: {{image: app, {keys}}}\n{rest}"


def test_a_whole_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PASSED", "from the shell")
    Path(".env").write_text("REGISTRY=registry.example.com\nPASSED=from the file\n")
    Path("Dockerfile").touch()
    Path("app.env").write_text("A=overridden\nB='two words'\n")
    assert resolve(
        """
        x-common: &common
          init: true
          user: 1000:1000
        services:
          main:
            <<: *common
            x-default: true
            image: ${REGISTRY}/app:${SAMPLE_METADATA_IMAGE_TAG}
            build: .
            platform: linux/amd64
            working_dir: /app
            env_file: [app.env, {path: absent.env, required: false}]
            environment: {A: 3.10, FLAG: no, PASSED: null, UNSET_EVERYWHERE: null, PRICE: $$5}
            entrypoint: [env]
            command: server --name 'a b'
            healthcheck: {test: curl localhost, interval: 1s, timeout: 500ms, retries: 4, start_period: 1m}
            deploy: {resources: {limits: {cpus: 0.5, memory: 1.5gb}, reservations: {memory: 64m}}}
            storage_opt: {size: 10G}
            privileged: false
            cap_add: []
    """,
        **{"image tag": 7},
    ) == Container(
        name="main",
        image="registry.example.com/app:7",
        architecture="x86_64",
        user="1000:1000",
        working_dir="/app",
        env=(("A", "3.10"), ("B", "two words"), ("FLAG", "no"), ("PASSED", "from the shell"), ("PRICE", "$5")),
        entrypoint=("env",),
        cmd=("server", "--name", "a b"),
        cpu=0.5,
        memory="1536Mi",
        disk="10240Mi",
        network=True,
        own_names=("main",),
        health=Health(("CMD-SHELL", "curl localhost"), interval=1, timeout=0.5, start_period=60, retries=4),
        build=Recipe(Path.cwd()),
        stdin_open=True,
    )


@pytest.mark.parametrize(
    ("text", "field", "expected"),
    [
        (service("network_mode: none"), "network", False),
        (service("network_mode: bridge"), "network", True),
        (service("networks: [a]", "networks: {a: {internal: true}}"), "network", False),
        (service("", "networks: {default: {internal: true}}"), "network", False),
        (service("networks: {a: , b: }", "networks: {a: {internal: true}, b: }"), "network", True),
        (service("networks: {a: {aliases: [web]}}"), "own_names", ("default", "web")),
        (service("container_name: '${COMPOSE_PROJECT_NAME}-a'"), "own_names", ("default", "inspect-a")),
        (service("network_mode: none, container_name: a, hostname: b"), "own_names", ("b",)),
        (service("links: ['db:store']", "  db: {image: db}"), "depends_on", (("db", "service_started"),)),
        (service("cpuset: '4,0-2'"), "cpuset", (0, 1, 2, 4)),
        (service("expose: [53/udp]"), "serves_dns", True),
        (service("ports: ['127.0.0.1:5353:53', {target: 80}]"), "serves_dns", True),
        (service("ports: ['53:5353', {published: 53, target: 153}]"), "serves_dns", False),
        (service("tmpfs: '/a:mode=700,uid=5'"), "volumes", (Volume("/a", is_tmpfs=True, owner="5:0", mode="700"),)),
        (
            service("volumes: [{type: tmpfs, target: /a, tmpfs: {mode: 01777}}]"),
            "volumes",
            (Volume("/a", is_tmpfs=True, owner="0:0", mode="1777"),),
        ),
        (service("tmpfs: ['/dev/shm:size=2g']"), "shared_memory", "2048Mi"),
        (service("tmpfs: ['/dev/shm:size=2g']"), "volumes", ()),
        (service("command: a b && c"), "cmd", ("a", "b")),
        (service(r"""command: 'sh -c "echo \$$i"'"""), "cmd", ("sh", "-c", "echo $i")),
        (service("", "  db: {image: db, x-default: true}"), "name", "db"),
        (service("cpus: 2"), "cpu", 2),
        (service("cpus: 0"), "cpu", None),
        (service("mem_limit: 2g, memswap_limit: 2g"), "memory", "2048Mi"),
        (service("mem_limit: 100000000"), "memory", "100000000"),
        (service("environment: [A=b=c, EMPTY=]"), "env", (("A", "b=c"), ("EMPTY", ""))),
        (service("command: tail -f /dev/null, restart: always"), "command", ()),
        (service("entrypoint: [/bin/sleep], command: [infinity]"), "command", ()),
        (service("command: [bash, -c, sleep infinity]"), "command", ()),
        (service("command: /bin/bash, tty: true, stdin_open: true"), "command", ()),
        (service("command: sh -c 'nginx; sleep infinity'"), "command", ("sh", "-c", "nginx; sleep infinity")),
        (service("healthcheck: {test: [CMD, 'true']}"), "health", Health(("CMD", "true"))),
        (service("healthcheck: {test: [NONE]}"), "health", Health(("NONE",))),
        (service("healthcheck: {disable: true}"), "health", Health(("NONE",))),
    ],
)
def test_a_key(text: str, field: str, expected: object) -> None:
    assert getattr(resolve(text), field) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("$SET ${SET}x $UNSET.", "a ax ."),
        ("${EMPTY:-d} ${EMPTY-d} ${UNSET-d} ${SET:-d}", "d  d a"),
        ("${EMPTY:+d} ${EMPTY+d} ${UNSET+d} ${SET:+d}", " d  d"),
        ("${UNSET:-${EMPTY:-${SET}}}!", "a!"),
        ("$$SET $${SET} $ $1 ${EMPTY?}", "$SET ${SET} $ $1 "),
        ("$DOLLAR", "$SET"),
    ],
)
def test_variables(text: str, expected: str) -> None:
    assert substitute(text, {"SET": "a", "EMPTY": "", "DOLLAR": "$SET"}) == expected


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (
            service("volumes: ['v:/a']", "  db: {image: db, volumes: ['v:/b']}"),
            "volume v is shared by default:/a, db:/b",
        ),
        (service("", "  db: {image: db, privileged: true}"), "service db: privileged is not supported"),
        (service("depends_on: [db]", "  db: {image: db, depends_on: [default]}"), "depends_on has a cycle"),
        (service("depends_on: [db]"), "depends on db, which is not defined"),
        (service("depends_on: {db: {condition: ready}}"), "depends_on.db.condition is 'ready'"),
        (service("", "".join(f"  s{n}: {{image: a}}\n" for n in range(16))), "17 services"),
        ("services: {a: {image: a}, b: {image: b}}", "no service named default"),
        (
            service("volumes: ['.:/a']", "  db: {image: db, volumes: ['./compose.yaml:/b:ro']}"),
            "the writable mount of . is shared by db:/b, default:/a",
        ),
        (service("links: ['a:b']", "  a: {image: a}\n  b: {image: b}"), "links gives a the name b"),
        (service("links: [db]"), "depends on db, which is not defined"),
        (service("cpuset: 3-1"), "cpuset is '3-1'"),
        (service("hostname: 'a b'"), "the service has the name 'a b'"),
        (service("volumes: ['/etc:/app:ro']"), "the mount of /etc is not supported"),
        (service("volumes: ['./absent:/app:ro']"), "needs a file or a folder"),
        (service("volumes: ['.:/a/..:ro']"), "give an absolute path below /"),
        (service("volumes: [{type: npipe, target: /a}]"), "npipe is not supported"),
        (service("tmpfs: /dev/shm"), "needs a size"),
        (service("tmpfs: '/a:ro'"), "ro is not supported for the volume at /a"),
        (service("tmpfs: '/a:uid=$$(id)'"), "invalid uid, gid or mode"),
        (service("volumes: ['v:/a:nocopy']"), "nocopy is not supported"),
        (service("volumes: ['v:/a']", "volumes: {v: {external: true}}"), "volume v is external"),
        (service("", "include: [compose.yaml]"), "includes itself"),
        (service("gpus: [{count: some}]"), "gpus has the count 'some'"),
        (service("runtime: runsc"), "runtime is not supported"),
        (
            service("deploy: {resources: {reservations: {devices: [{capabilities: [tpu]}]}}}"),
            "a sandbox can have only GPUs",
        ),
        (service("privileged: true, volumes_from: [a]"), "(a sandbox is never privileged); volumes_from is not"),
        ("services: {default: {build: .}}", "Dockerfile does not exist"),
        ("services: {default: {build: {ssh: [default]}}}", "build.ssh is not supported"),
        ("services: {default: {init: true}}", "image is missing"),
        (service("cap_drop: [ALL]"), "cap_drop is not supported"),
        (service("read_only: true"), "read_only is not supported"),
        (service("key_of_the_future: 1"), "key_of_the_future is not supported"),
        (service("deploy: {replicas: 2}"), "deploy.replicas is not supported"),
        (service("deploy: {resources: {limits: {pids: 9}}}"), "deploy.resources.limits.pids is not supported"),
        (service("command: server, restart: often"), "restart is 'often'"),
        (service("extra_hosts: [shop]"), "extra_hosts has 'shop'"),
        (service("ulimits: {nofile: many}"), "ulimits.nofile is 'many'"),
        (service("ulimits: {nice: 1}"), "ulimits.nice is not supported"),
        (service("environment: {A: [1]}"), "environment has a list"),
        (service("network_mode: host"), "network_mode host is not supported"),
        (service("networks: {a: {ipv4_address: 10.0.0.2}}"), "networks.a.ipv4_address is not supported"),
        (service("networks: [a]", "networks: {a: {external: true}}"), "external network a"),
        (service("platform: windows/amd64"), "platform windows/amd64"),
        (service("", "include: [other.yaml]"), "other.yaml does not exist"),
        (service("mem_limit: much"), "the memory limit is 'much'"),
        (service("cpus: -1"), "cpus is '-1'"),
        (service("working_dir: app"), "working_dir"),
        (service("env_file: absent.env"), "absent.env does not exist"),
        (service('command: "echo \'a"'), "command cannot be split"),
        (service("healthcheck: {test: [curl]}"), "healthcheck.test"),
        (service("healthcheck: {test: ls, interval: soon}"), "healthcheck.interval is 'soon'"),
        (service("user: '${UNSET_USER:?name one}'"), "UNSET_USER is required: name one"),
        (service("user: '${UNSET_USER'"), "lacks a closing brace"),
        (service("deploy: large"), "deploy is not a mapping"),
        ("services: [", "not valid YAML"),
        ("- a list", "the document is not a mapping"),
        ("", "no services"),
    ],
)
def test_a_refusal_names_its_cause(text: str, named: str) -> None:
    with pytest.raises(PrerequisiteError, match="cannot run compose.yaml: (?s:.*)" + re.escape(named)):
        resolve(text)


@pytest.mark.parametrize(
    ("line", "named"),
    [("B='s3cret", "B lacks its closing quote"), ("B s3cret", "NAME=value"), ("B=s3cret${x", "B refers to")],
)
def test_an_invalid_env_file_is_refused_by_its_line_and_without_its_values(line: str, named: str) -> None:
    Path(".env").write_text(f"A=1\n{line}\n")
    with pytest.raises(PrerequisiteError, match=f"line 2 of .*env: .*{named}") as refusal:
        resolve(service(""))
    assert "s3cret" not in str(refusal.value)


@pytest.mark.parametrize(
    ("keys", "names"),
    [
        ("mem_limit: 1g, memswap_limit: 1024m, extra_hosts: ['a:127.0.0.1'], runtime: runc", []),
        ("mem_limit: 1g, memswap_limit: 2g", ["memswap_limit"]),
        ("ports: ['80'], cpuset: '0', memswap_limit: -1, hostname: a", ["ports", "memswap_limit", "hostname"]),
        ("volumes: ['.:/a'], tmpfs: /b", ["copied-mount", "tmpfs"]),
        ("extra_hosts: ['a:host-gateway', 'b:10.0.0.1']", ["host-gateway", "extra_hosts"]),
    ],
)
def test_a_key_that_is_not_honoured_is_a_named_difference(keys: str, names: list[str]) -> None:
    assert [each.name for each in resolve(service(keys)).differences] == names


@pytest.mark.parametrize(
    ("hostname", "applies"),
    [
        *((name, True) for name in ("broker-1", "default", "1a", "a" * 63)),
        *((name, False) for name in ("db", "pg", "a.example.com", "Mq", "a_b", "a--2", "1", "localhost", "a" * 64)),
    ],
)
def test_a_hostname_names_its_member_or_is_a_difference(hostname: str, applies: bool) -> None:
    main = resolve(service(f"hostname: '{hostname}'", "  db: {image: app, hostname: pg}"))
    assert next(iter(members_of([main, *main.others]))) == (hostname if applies else "default")
    assert ("hostname" in [each.name for each in main.differences]) != applies


def test_a_compose_config_is_read_like_a_file() -> None:
    Path(".env").write_text("KEY=not for ${Compose")
    config = ComposeConfig(services={"default": ComposeService(image="app", cpus=2, network_mode="none", init=True)})
    assert container_of(config, {}) == Container(image="app", cpu=2, stdin_open=True)


def test_without_a_configuration_there_is_no_network() -> None:
    assert container_of(None, {}).network is False


def test_a_configuration_survives_the_log() -> None:
    config = OmniaConfig(image="app", memory=512, env={"A": "b"}, healthcheck=Healthcheck(command=("true",)))
    spec = SandboxEnvironmentSpec("omnia", config)
    assert {SandboxEnvironmentSpec.model_validate_json(spec.model_dump_json())} == {spec}


@pytest.mark.parametrize(
    ("files", "named"),
    [
        ({"compose.yaml": service("volumes: ['v:/a']", "  db: {image: db, volumes: ['v:/a']}")}, "volume v is shared"),
        ({"compose.yaml": service("privileged: '${SAMPLE_METADATA_PRIVILEGED}'")}, "privileged is not supported"),
    ],
)
def test_an_evaluation_is_refused_before_any_sample_runs(files: dict[str, str], named: str) -> None:
    """The task is written for Docker, and Inspect finds its files. Only the last sample asks for privileges."""
    solved = []

    @solver
    def record():
        async def solve(state, generate):
            solved.append(state.sample_id)
            return state

        return solve

    for name, text in files.items():
        Path(name).write_text(text)
    samples = [Sample("input", metadata={"privileged": privileged}) for privileged in (False, True)]
    [log] = eval(Task(samples, solver=record(), sandbox="docker"), model="mockllm/model", sandbox="omnia")
    assert log.status == "error"
    assert named in log.error.message
    assert solved == []
    assert "Traceback" not in log.error.traceback_ansi
