"""What a task asks of its container, whichever harness or file it comes from."""

import re
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from .differences import Difference

Pairs = tuple[tuple[str, str], ...]
Words = tuple[str, ...]

STARTED, HEALTHY, COMPLETED = CONDITIONS = ("service_started", "service_healthy", "service_completed_successfully")

# As a number of GPUs, this stands for the most that the class allows.
ALL_GPUS = -1

# Commands whose only purpose is to keep a container running, which a sandbox does anyway.
_KEEP_ALIVE = re.compile(r"(\S*/)?(tail -[fF] /dev/null|sleep (inf|infinity)|(ba)?sh)")


class Health(NamedTuple):
    """A health check, with its times in seconds. As in Docker, an empty or zero field is inherited."""

    test: Words = ()
    interval: float = 0
    timeout: float = 0
    start_period: float = 0
    retries: float = 0
    # OmniaConfig gives the time until the check must pass. For Docker it follows from the other fields.
    deadline: float = 0
    shell: Words = ()

    def over(self, inherited: Health) -> Health:
        return inherited._replace(**{name: value for name, value in self._asdict().items() if value})

    def completed(self) -> Health:
        check = self.over(Health(interval=30, timeout=30, retries=3))
        return check.over(Health(deadline=check.start_period + check.retries * (check.interval + check.timeout)))

    @property
    def command(self) -> Words:
        if self.test[:1] == ("CMD-SHELL",):
            return (self.shell or ("/bin/sh", "-c")) + self.test[1:]
        return self.test[1:]


class Image(NamedTuple):
    """The settings of an image that a sandbox does not apply by itself."""

    user: str | None = None
    entrypoint: Words = ()
    cmd: Words = ()
    health: Health = Health()
    working_dir: str | None = None
    home: str | None = None
    shell: Words = ()
    onbuild: Words = ()


@dataclass(frozen=True)
class Recipe:
    """What a task's template depends on."""

    folder: Path
    dockerfile: str = "Dockerfile"
    args: Pairs = ()
    target: str | None = None
    cache: bool = True
    # Why it cannot be built. That does not matter if the task's image is used instead.
    refusal: str = ""
    # The check sets the rest.
    size: tuple[float | str | None, int | str | None, int | str | None] = (None, None, None)
    docker_defaults: bool = False
    images: tuple[tuple[str, Image], ...] = ()


class Ulimit(NamedTuple):
    """A negative number stands for no limit."""

    name: str
    soft: int
    hard: int


class Volume(NamedTuple):
    """A folder of the container's own, or with a source the copy of a task's file or folder."""

    target: str
    source: Path | None = None
    # A folder that stands in for a tmpfs starts empty.
    is_tmpfs: bool = False
    # UID:GID of a tmpfs or a writable copy, and the mode of a tmpfs that names one.
    owner: str = ""
    mode: str = ""


@dataclass(frozen=True)
class Container:
    """None leaves a setting to the image or the class."""

    # source names its file in a report.
    source: str = field(default="", compare=False)
    name: str = "default"
    image: str | None = None
    build: Recipe | None = None
    cpu: float | str | None = None
    memory: int | str | None = None
    disk: int | str | None = None
    shared_memory: str | None = None
    gpus: int = 0
    network: bool = False
    # The lists of hosts that it has in the phases of a task, beginning with that of its start.
    allow_lists: tuple[Words, ...] = ()
    user: str | None = None
    working_dir: str | None = None
    env: Pairs = ()
    entrypoint: Words | None = None
    cmd: Words | None = None
    stdin_open: bool = False
    restart: str = "no"
    health: Health = Health()
    architecture: str | None = None
    # Pairs of a name and its address.
    hosts: Pairs = ()
    # The names by which the only service of a task reaches itself.
    own_names: Words = ()
    # Whether it declares port 53.
    serves_dns: bool = False
    cpuset: tuple[int, ...] = ()
    ulimits: tuple[Ulimit, ...] = ()
    volumes: tuple[Volume, ...] = ()
    # The next four are for a task with several services. Its main service has all the others.
    others: tuple[Container, ...] = ()
    # Pairs of a network and the container's names on it.
    networks: tuple[tuple[str, Words], ...] = ()
    # The name of its member, which is also its host name. Without it, the member is named after the service.
    hostname: str | None = None
    # Pairs of a service and one of CONDITIONS.
    depends_on: Pairs = ()
    differences: tuple[Difference, ...] = ()
    # A native configuration was written for sandboxes, so Docker's defaults never apply.
    native: bool = False
    # The image that Docker would use for a task without a configuration.
    default_image: str | None = None
    # What is known of the image without its registry.
    assumed: Image = Image()

    @property
    def command(self) -> Words:
        """The program to start; nothing if it would only keep the container running."""
        words = (self.entrypoint or ()) + (self.cmd or ())
        is_shell_line = len(words) == 3 and words[0].endswith("sh") and words[1] == "-c"
        line = words[2].strip() if is_shell_line else " ".join(words)
        return () if _KEEP_ALIVE.fullmatch(line) else words

    def inheriting(self, image: Image) -> Container:
        """Fills in what the task leaves to its image. An entrypoint of its own also drops the image's CMD."""
        inherited_cmd = image.cmd if self.entrypoint is None else ()
        health = self.health.over(image.health)
        env = {"HOME": image.home} if image.home else {}
        return replace(
            self,
            user=self.user or image.user,
            working_dir=self.working_dir or image.working_dir,
            entrypoint=image.entrypoint if self.entrypoint is None else self.entrypoint,
            cmd=inherited_cmd if self.cmd is None else self.cmd,
            health=health._replace(shell=image.shell) if health.test else health,
            env=tuple({**env, **dict(self.env)}.items()),
        )
