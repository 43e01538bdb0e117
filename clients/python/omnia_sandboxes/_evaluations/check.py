"""Checks a task against the real class and its images, without starting anything."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from .. import _group, _settings
from .._blocking import in_thread
from .._errors import BuildFailed, SandboxError
from . import compose, harness
from .container import ALL_GPUS, Container, Image, Pairs, Recipe
from .differences import Difference, Policy, some
from .registry import Registries, Unreadable
from .shared import Shared

# The server's SandboxPlan. It is empty if the server cannot tell.
Plan = Mapping[str, Any]
_PROXY = Difference("proxy", "the internet is behind a proxy, which passes only HTTP, TLS and listed TCP ports")
_VARIABLES = Difference("proxy-variables", "programs that ignore the proxy variables cannot reach the allowed hosts")
_HOSTS_FILE = Difference("service-names", "services find each other neither by DNS nor by what hostname prints")
_NAME_SERVER = Difference("name-server", "port 53 of 127.0.0.11 is taken, so no server can bind it on all addresses")
_DNS_PORT = Difference("dns-port", "the service declares port 53, and cannot bind it on all addresses")
_CERTIFICATES = Difference(
    "certificates", "the sandbox has the certificates of the egress proxy, and variables for them"
)
_OF_EVERY_SANDBOX = (
    Difference("capabilities", "root cannot create devices, run ping, or exceed a limit on processes"),
    Difference("cpu-variables", "nproc and variables such as OMP_NUM_THREADS follow the CPU limit"),
    Difference("pid-1", "PID 1 is the tool server and not the task's command, and the sandbox ends with it"),
    Difference("pod", "the sandbox has a limited disk, and the files, variables, port and interface of its pod"),
)


@dataclass(frozen=True)
class Checked:
    """A container with all that it inherits, and with all differences that are known before it starts."""

    container: Container
    # The image that the sandbox or its template starts from.
    image: str
    full_root: bool
    docker_defaults: bool
    others: tuple[Checked, ...] = ()
    # The path and the access of each volume that the class mounts.
    class_volumes: Pairs = ()

    @property
    def services(self) -> tuple[Checked, ...]:
        return (self, *self.others)

    @property
    def differences(self) -> list[Difference]:
        """Those of all services."""
        return [difference for each in self.services for difference in each.container.differences]

    def describe(self) -> str:
        build = self.container.build
        built = f"{build.folder / build.dockerfile} on " if build else ""
        return f"{self.container.source}: {built}{self.image}"


class Checker:
    """Asks the server and the registries each question once in a run."""

    def __init__(self, run: harness.Run) -> None:
        self.policy = Policy()
        self._run = run
        self._registries = Registries()
        self._answers = Shared()

    async def check(self, asked: Container) -> Checked:
        """Raises a SandboxError if the class does not permit the container, or its Dockerfile cannot be built."""
        if not asked.others:
            return await self._check_one(asked, in_group=False)
        services = [replace(each, others=(), source=f"{asked.source} ({each.name})") for each in (asked, *asked.others)]
        members = harness.members_of(services)
        settings = {"group": _group.describe(members), "noNetwork": True}
        await self._answers.get(repr(members), partial(self._run.plan, settings, min(members)))
        main, *others = [await self._check_one(each, in_group=True) for each in services]
        for difference in (each for other in others for each in other.differences):
            if difference.name == "unread-image" and difference.name not in self.policy.accepted:
                raise SandboxError(f"a service could not be started as in Docker: {difference}", "Different")
        return replace(main, others=tuple(others))

    async def max_gpus(self) -> int:
        """Returns how many GPUs the class allows a sandbox."""
        return int((await self._plan(Container(), None)).get("maxGPUs", 0))

    async def _check_one(self, asked: Container, in_group: bool) -> Checked:
        if asked.gpus == ALL_GPUS:  # For a class without GPUs, the next call has the server's refusal.
            asked = replace(asked, gpus=await self.max_gpus() or 1)
        plan = await self._plan(asked, None)
        for hosts in asked.allow_lists:
            await self._answers.get(("hosts", hosts), partial(self._run.plan, {"hosts": _settings.host_list(hosts)}))
        docker_defaults = not asked.native and (in_group or self.policy.strict or plan.get("evaluations", False))
        found = [] if asked.native else [*asked.differences, *_of_class(asked, plan), *_OF_EVERY_SANDBOX]
        if in_group and not plan.get("transparentNetwork"):
            found.append(_HOSTS_FILE)
            asked = replace(asked, hostname=None)
        if asked.default_image and docker_defaults:
            asked = replace(asked, image=asked.default_image)
        asked = compose.with_values_of_compose(asked) if docker_defaults else _as_written(asked, found)
        if asked.build:
            container, image = await self._with_dockerfile(asked, asked.build, plan, docker_defaults, found)
        else:
            image = asked.image or plan.get("image", "the class's image")
            container = await self._with_image(asked, plan, docker_defaults, found)
        if container.health.test == () and any(container.health):
            raise SandboxError("healthcheck.test is missing, and is not inherited: give one", "Configuration")
        if "$" in (container.user or "") and not asked.user:
            message = f"the Dockerfile's USER {container.user} has a variable: write the user's name"
            raise SandboxError(message, "Configuration")
        container = replace(container, differences=() if asked.native else tuple(found))
        volumes = tuple((mount["mountPath"], mount["access"]) for mount in plan.get("volumes", ()))
        return Checked(container, image, plan.get("fullRoot", False), docker_defaults, class_volumes=volumes)

    async def _with_image(
        self,
        asked: Container,
        plan: Plan,
        docker_defaults: bool,
        found: list[Difference],
    ) -> Container:
        ours = asked.inheriting(asked.assumed)
        image = await self._read(asked, asked.image, found) if asked.image else None
        if image is None:
            return ours
        if not plan.get("fullRoot"):  # That is a difference of its own.
            image = image._replace(user=None, home=None, working_dir=None)
        elif plan["user"] != "root" or plan.get("workingDir"):
            image = image._replace(user=image.user or "root")
        else:
            image = image._replace(working_dir=None)  # The sandbox starts there anyway.
        dockers = asked.inheriting(image)
        if docker_defaults:
            return dockers
        found += _unapplied(ours, dockers, str(asked.image))
        return ours

    async def _with_dockerfile(
        self,
        asked: Container,
        recipe: Recipe,
        plan: Plan,
        docker_defaults: bool,
        found: list[Difference],
    ) -> tuple[Container, str]:
        if recipe.refusal:
            raise BuildFailed(recipe.refusal, "Invalid")
        parsed = await self._parse(recipe)
        for name in parsed.get("copiedImages", ()):
            await self._plan(asked, name)
        images = {name: await self._read(asked, name, found) or Image() for name in parsed.get("images", ())}
        found += _of_dockerfile(parsed, images)
        if parsed.get("runs") and not _is_public(asked):  # A step such as curl | sh succeeds without its download.
            found.append(_of_network(await self._plan(replace(asked, network=True), None), "build with"))
        base = parsed.get("baseImage", "its image")

        if asked.native or not plan.get("evaluations"):  # Docker does not limit a build, but other classes are small.
            recipe = replace(recipe, size=(asked.cpu, asked.memory, asked.disk))
        if docker_defaults and plan.get("fullRoot"):
            recipe = replace(recipe, docker_defaults=True, images=tuple(images.items()))
            parsed = await self._parse(recipe)  # The image's SHELL applies to its CMD.
        asked = replace(asked, image=None, build=recipe)
        own = Image(entrypoint=tuple(parsed.get("entrypoint", ())), cmd=tuple(parsed.get("cmd", ())))
        dockers = asked.inheriting(_merged(own, parsed, images.get(base, Image())))
        if docker_defaults:
            return dockers, base
        ours = asked.inheriting(own)
        found += _unapplied(ours, dockers, f"{recipe.dockerfile} on {base}")
        for name, image in images.items():
            if not _is_root(image.user) or image.shell:
                found.append(Difference("defaults", f"the build does not inherit the USER and SHELL of {name}"))
        return ours, base

    async def _parse(self, recipe: Recipe) -> Any:
        return await self._answers.get(recipe, partial(self._run.parse, recipe))

    async def _read(self, asked: Container, image: str, found: list[Difference]) -> Image | None:
        """Checks that the class permits an image before it contacts the image's registry."""
        await self._plan(asked, image)
        if asked.native:
            return None

        read = partial(in_thread, partial(self._registries.read, image, asked.architecture))
        try:
            return await self._answers.get((image, asked.architecture), read)
        except Unreadable as error:
            unknown = f"the USER, ENTRYPOINT, CMD and HEALTHCHECK of {image} are unknown ({error})"
            found.append(Difference("unread-image", unknown))
            return None

    async def _plan(self, asked: Container, image: str | None) -> Plan:
        settings = _settings.chosen(
            image, asked.cpu, asked.memory, asked.disk, asked.network, asked.shared_memory, gpus=asked.gpus
        )
        return await self._answers.get(frozenset(settings.items()), partial(self._run.plan, settings))


def _as_written(asked: Container, found: list[Difference]) -> Container:
    """Returns what a compose file means without Docker's defaults."""
    if asked != compose.with_values_of_compose(asked):
        found.append(Difference("defaults", "Compose would rewrite an unquoted value, such as 3.10 to 3.1"))
    if asked.build and asked.image:
        found.append(Difference("defaults", f"{asked.image} is pulled, and Docker would build it"))
        return replace(asked, build=None)
    return asked


def _of_class(asked: Container, plan: Plan) -> Iterator[Difference]:
    if not plan:
        yield Difference("unchecked", "the server has not described the class")
        return
    if _is_public(asked):
        yield _of_network(plan, "reach")
    elif asked.network:
        yield from _of_allow_lists(asked, plan)
    if plan.get("transparentNetwork"):
        yield _DNS_PORT if asked.serves_dns else _NAME_SERVER
    if plan.get("hosts") or plan.get("allPublicHosts"):
        yield _CERTIFICATES
        if not plan.get("transparentNetwork"):
            yield _VARIABLES
    for mount in plan.get("volumes", ()):
        yield Difference("class-volumes", f"all samples share the volume {mount['name']} at {mount['mountPath']}")
    if not plan.get("fullRoot"):
        yield Difference("root", "the class lacks full root, so the image's own user and folder do not apply")
    if not plan.get("evaluations"):
        yield Difference("variables", "commands get USER, PYTHONUNBUFFERED and other variables that Docker lacks")
    limits = plan["resources"].get("limits", {})
    requests = {**limits, **plan["resources"].get("requests", {})}
    for resource, named in (("cpu", asked.cpu), ("memory", asked.memory)):
        if named is None and resource in limits:
            sizes = f"only {requests[resource]} is reserved, and Docker would not limit it to {limits[resource]}"
            yield Difference("size", f"the task names no {resource}: {sizes}")
        elif named is not None and _settings.amount(requests[resource]) != _settings.amount(limits[resource]):
            share = f"only {requests[resource]} of {limits[resource]} {resource} is reserved"
            yield Difference("reservation", f"{share}, so a full node causes timeouts")


def _is_public(asked: Container) -> bool:
    """Reports whether Docker would reach the whole internet in any phase."""
    return asked.network and (not asked.allow_lists or (_settings.ALL_HOSTS,) in asked.allow_lists)


def _of_allow_lists(asked: Container, plan: Plan) -> Iterator[Difference]:
    """The server has refused any host that the class lacks, but accepts one that it allows in part."""
    yield _PROXY
    allowed = plan.get("hosts", ())
    domains = tuple(host[1:] for host in allowed if host.startswith("*."))
    for host in sorted({host for hosts in asked.allow_lists for host in hosts}):
        if host in allowed or host.endswith(domains) or plan.get("allPublicHosts"):
            continue
        if host.startswith("*."):
            yield Difference("network", f"Docker would reach all of {host}, and the class allows only a part")
        else:
            yield Difference("network", f"Docker would reach {host} over HTTP too, and the class allows only plain TCP")


def _of_network(plan: Plan, verb: str) -> Difference:
    if plan.get("allPublicHosts"):
        return _PROXY
    reached = "only " + ", ".join(some(plan["hosts"])) if plan.get("hosts") else "no public host"
    return Difference("network", f"Docker would {verb} the internet, and the class allows {reached}")


def _of_dockerfile(parsed: Mapping[str, Any], images: Mapping[str, Image]) -> Iterator[Difference]:
    if parsed.get("cacheMounts"):
        yield Difference("cache-mount", "the files of RUN --mount=type=cache stay in the template")
    for name, image in images.items():
        if image.onbuild:
            yield Difference("onbuild", f"the ONBUILD instructions of {name} do not run")


def _merged(own: Image, parsed: Mapping[str, Any], base: Image) -> Image:
    """Returns the settings that Docker would give the image of a Dockerfile. The template has its user and folder."""
    health = base.health
    if test := parsed.get("healthcheck"):
        options = {name.replace("-", "_"): value for name, value in parsed.get("healthcheckOptions", {}).items()}
        try:
            health = compose.healthcheck({**options, "test": test})
        except ValueError as error:
            raise BuildFailed(f"the Dockerfile's {error}", "Invalid") from None
    return Image(
        entrypoint=base.entrypoint if parsed.get("inheritsEntrypoint") else own.entrypoint,
        cmd=base.cmd if parsed.get("inheritsCmd") else own.cmd,
        health=health,
        shell=tuple(parsed.get("shell", ())),
    )


def _is_root(user: str | None) -> bool:
    return set((user or "0").split(":")) <= {"0", "root"}


def _unapplied(ours: Container, dockers: Container, image: str) -> Iterator[Difference]:
    differs = {
        f"USER {dockers.user}": ours.user != dockers.user and not (_is_root(ours.user) and _is_root(dockers.user)),
        "WORKDIR": ours.working_dir != dockers.working_dir,
        "ENTRYPOINT or CMD": ours.command != dockers.command,
        "HEALTHCHECK": ours.health.command != dockers.health.command,
    }
    if settings := [name for name, is_different in differs.items() if is_different]:
        yield Difference("defaults", f"these settings of {image} are not applied: {', '.join(settings)}")
