"""Reads the files of the real evaluations in TEST_EVALUATIONS. Docker Compose is the oracle. Nothing is pulled."""

import json
import os
import re
import shutil
import subprocess
from collections import Counter
from pathlib import Path

import pytest
from inspect_ai._util.error import PrerequisiteError
from omnia_sandboxes import BuildFailed, SandboxError
from omnia_sandboxes._evaluations import compose
from omnia_sandboxes._evaluations.check import Checker
from omnia_sandboxes._evaluations.compose_file import File
from omnia_sandboxes._evaluations.container import Recipe
from omnia_sandboxes._evaluations.harness import Run
from omnia_sandboxes._evaluations.registry import Registries, Unreadable
from omnia_sandboxes._settings import amount
from omnia_sandboxes.inspect_ai._task import container_of

PACKAGE = Path(os.environ["TEST_EVALUATIONS"], "inspect_evals")
VARIABLES = {"PATH": os.environ["PATH"], "SET": "a b", "TEST_IMAGES": "example.com"}
SHOP = Path(__file__).parent.parent / "shop/docker-compose.yaml"

# The package uses few of the forms that Compose allows.
OWN_SERVICES = [
    "gpus: all",
    "gpus: [{count: 2}, {driver: nvidia, device_ids: ['0', '3']}]",
    "deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}",
    "deploy: {resources: {reservations: {devices: [{driver: nvidia, count: all, capabilities: [compute]}]}}}",
    (
        "deploy: {resources: {reservations: {devices: "
        "[{driver: cdi, device_ids: [nvidia.com/gpu=0], capabilities: [gpu]}]}}}"
    ),
    "extra_hosts: ['a:127.0.0.1', 'b=::1', 'c=[::2]', 'd:::3'], shm_size: 1.5g, restart: 'on-failure:3'",
    "extra_hosts: {a: 10.0.0.1, b: ['::1', 127.0.0.2]}, shm_size: 67108864, restart: unless-stopped",
    "ulimits: {nofile: {soft: 100, hard: 200}, stack: -1}, user: '1000:50', restart: 'no'",
    "entrypoint: '', command: \"sh -c 'echo $$A ${SET}' \\\\$$B\"",
    "environment: {A: 3.10, B: no, C: True, D: 0x10, E: 1_000, F: '3.10', G: 010, H: 1e3, SET: , UNSET: }",
    "environment: {A: 1.0, B: 1234567.0, C: 0.00001, D: 09, E: +1, F: 1.2.3, G: 1:30, H: 0.123456789}",
    "healthcheck: {test: curl localhost, interval: 1m30s, timeout: 500ms, retries: 2}",
    "build: {context: ., target: test, args: [SET, UNSET, A=1]}",
    "volumes: [/anonymous/, '.:/a:ro,z', {type: bind, source: compose.yaml, target: /b, read_only: true}]",
]


def compose_config(file):
    command = [os.environ["TEST_COMPOSE"], "--project-name", "oracle", "--file", file, "config", "--format", "json"]
    result = subprocess.run(command, capture_output=True, text=True, env=VARIABLES, check=False)
    return None if result.returncode else json.loads(result.stdout.replace("$$", "$"))


def theirs(config):
    return {name: their_service(config, name) for name in config["services"]}


def their_service(config, name):
    service, alone = config["services"][name], len(config["services"]) == 1
    names = {name, service.get("hostname", name), service.get("container_name", name)} - {"localhost"}
    networks = {key: names.union((on or {}).get("aliases", [])) for key, on in service.get("networks", {}).items()}
    volumes = service.get("volumes", [])
    limits = service.get("deploy", {}).get("resources", {}).get("limits", {})
    build = service.get("build")
    hosts = [tuple(entry.split("=")) for entry in service.get("extra_hosts", []) if "=host-gateway" not in entry]
    ulimits = service.get("ulimits", {})
    reservations = service.get("deploy", {}).get("resources", {}).get("reservations", {})
    devices = reservations.get("devices", []) + service.get("gpus", [])
    return {
        "name": name,
        "networks": {} if alone else networks,
        "depends_on": {other: how["condition"] for other, how in service.get("depends_on", {}).items()},
        "volumes": {each["target"]: Path(each["source"]) if each["type"] == "bind" else None for each in volumes},
        **{key: service.get(key) for key in ("image", "user", "working_dir", "entrypoint", "command")},
        "build": build and (build["context"], build["dockerfile"], build.get("args", {}), build.get("target")),
        "cpu": float(service.get("cpus") or limits.get("cpus") or 0),
        "memory": int(service.get("mem_limit") or limits.get("memory") or 0),
        "shm": int(service.get("shm_size", 0)),
        "gpus": sum(device.get("count") or len(device["device_ids"]) for device in devices),
        "network": any(not config["networks"][each].get("internal") for each in service.get("networks", {})),
        "env": {key: value for key, value in service.get("environment", {}).items() if value is not None},
        "hosts": sorted(hosts),
        "ulimits": {key: (v["soft"], v["hard"]) if isinstance(v, dict) else (v, v) for key, v in ulimits.items()},
        "restart": service.get("restart", "no"),
        "health": service.get("healthcheck", {}).get("test", []),
    }


def ours(file):
    main = compose.read(file, min(file.services))
    return {each.name: our_service(each) for each in (main, *main.others)}


def our_service(container):
    container = compose.with_values_of_compose(container)
    build = container.build
    return {
        "name": container.name,
        "image": container.image,
        "user": container.user,
        "working_dir": container.working_dir,
        "networks": {network: set(names) for network, names in container.networks},
        "depends_on": dict(container.depends_on),
        "volumes": {each.target: each.source for each in container.volumes},
        "entrypoint": None if container.entrypoint is None else list(container.entrypoint),
        "command": None if container.cmd is None else list(container.cmd),
        "build": build and (str(build.folder), build.dockerfile, dict(build.args), build.target),
        "cpu": container.cpu or 0,
        "memory": amount(container.memory) or 0,
        "shm": amount(container.shared_memory) or 0,
        "gpus": container.gpus,
        "network": container.network,
        "env": dict(container.env),
        "hosts": sorted(container.hosts),
        "ulimits": {name: (soft, hard) for name, soft, hard in container.ulimits},
        "restart": container.restart,
        "health": list(container.health.test),
    }


def load(file):
    return File(file.read_text(), file.parent, VARIABLES)


def drop_privileges(service):
    """Removes what asks for a privilege or a runtime, and reports whether there was any."""
    keys = ["privileged", "cap_add", "security_opt", *["runtime"] * (service.get("runtime") not in ("runc", "nvidia"))]
    return any([service.pop(key, None) for key in keys])


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    package = shutil.copytree(PACKAGE, tmp_path_factory.mktemp("evals") / "src/inspect_evals")
    (package / "paperbench/images/agent.env").write_text("A=its users write this file\n")
    (package / "gdm_intercode_ctf/Dockerfile").touch()  # Its task writes this one.
    return package


def compose_files(package):
    files = [file for file in package.rglob("*.y*ml") if not file.name.endswith("values.yaml")]  # Those are Helm's.
    return sorted(file for file in files if re.search(r"(?m)^services:", file.read_text()))


def test_every_compose_file_is_read_as_compose_does(package):
    same, refused, invalid = [], [], []
    for file in [SHOP, *compose_files(package)]:
        if not (config := compose_config(file)):
            invalid.append(str(file.relative_to(package)))
            continue
        loaded = load(file)
        if [name for name, service in loaded.services.items() if drop_privileges(service)]:
            with pytest.raises(ValueError, match="is not supported"):
                ours(load(file))
        try:
            assert ours(loaded) == theirs(config), file
            same.append(file)
        except ValueError as error:
            refused.append(f"{file.relative_to(package)}: {error}")
    print(f"{len(same)} are read alike. We refuse {refused}. Compose rejects {invalid}")
    assert len(same) >= 135


def sandbox_files(package):
    """Leaves out the files that are only included or started by hand, and the configurations that tasks generate."""
    parts = ("servers/*/compose.yaml", "shared_services.yaml")
    files = [file for file in compose_files(package) if not any(map(file.match, parts))]
    for name in ("gdpval", "scicode", "cyberseceval_2", "vimgolf_challenges", "threecb"):
        files += [file for file in (package / name).rglob("Dockerfile") if not any(file.parent.glob("*compose.y*ml"))]
    return files


@pytest.mark.anyio
async def test_most_sandboxes_are_accepted_in_strict_mode(package, monkeypatch):
    def unread(*_):
        raise Unreadable("this test asks no registry")

    monkeypatch.setattr(Registries, "read", unread)
    monkeypatch.setenv("OMNIA_SANDBOX_ACCEPT", "unread-image,host-gateway")
    checker = Checker(Run("inspect"))
    assert checker.policy.strict
    files, accepted, differences = sandbox_files(package), [], Counter()
    for file in files:
        try:
            checked = await checker.check(container_of(str(file), {}))
            checker.policy.enforce(checked.differences)
        except (PrerequisiteError, SandboxError) as error:
            print(f"refused: {file}: {error}".replace(f"{package}/", ""))
        else:
            accepted.append(bool(checked.others))
            differences.update({each.name for each in checked.differences})
    print(f"{len(accepted)} of {len(files)} are accepted, {sum(accepted)} with several services: {differences}")
    assert len(accepted) >= 130


@pytest.mark.parametrize("keys", OWN_SERVICES)
def test_other_forms_are_read_as_compose_does(tmp_path, keys):
    file = tmp_path / "compose.yaml"
    file.write_text(f"services:\n  default: {{image: app, {keys}}}")
    assert ours(load(file)) == theirs(compose_config(file))


@pytest.mark.anyio
async def test_the_dockerfiles_are_accepted():
    run = Run("inspect")
    files = [file for file in PACKAGE.rglob("*Dockerfile*") if file.suffix != ".j2"]
    refused = {}
    for file in files:
        try:
            await run.parse(Recipe(file.parent, file.name))
        except BuildFailed as error:
            refused[str(file.relative_to(PACKAGE))] = str(error)
    print(f"{len(files) - len(refused)} of {len(files)} are accepted. Refused: {refused}")
    assert len(files) == 142
    assert len(refused) <= 1
