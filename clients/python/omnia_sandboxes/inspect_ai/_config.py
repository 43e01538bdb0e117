"""What a task of Inspect AI asks of its sandbox."""

from pydantic import BaseModel, ConfigDict, Field


class _Strict(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid")


class Healthcheck(_Strict):
    """A command that must succeed within deadline seconds before a sample starts. One attempt has timeout seconds."""

    command: tuple[str, ...] = Field(min_length=1)
    timeout: float = Field(default=30, gt=0)
    deadline: float = Field(default=180, gt=0)


class Build(_Strict):
    """A Dockerfile, which is built once for all samples. The runtime's class must have snapshots."""

    context: str
    """The folder with the files that it copies."""
    dockerfile: str = "Dockerfile"
    """Its path, which may be relative to the context."""
    args: tuple[tuple[str, str], ...] = ()
    """Pairs of an ARG's name and its value."""
    cmd: tuple[str, ...] | None = None
    """It replaces the Dockerfile's CMD, and entrypoint replaces both that and its ENTRYPOINT."""
    entrypoint: tuple[str, ...] | None = None


class OmniaConfig(_Strict):
    """The sandbox of a task or a sample: sandbox=SandboxEnvironmentSpec("omnia", OmniaConfig(image=...)).

    What is left out comes from the runtime's class. As with Inspect's own default, there is no network unless the task
    asks for it.
    """

    runtime: str | None = None
    """The AgentRuntime. The default is OMNIA_SANDBOX_RUNTIME."""
    image: str | None = None
    build: Build | None = None
    """It is used only without an image."""
    cpu: float | str | None = None
    """A number of cores, or a quantity such as "500m"."""
    memory: int | str | None = None
    """A number of MiB, or a quantity such as "2Gi". So is disk."""
    disk: int | str | None = None
    gpus: int = Field(default=0, ge=0)
    network: bool = False
    """Whether the sandbox may reach what its class allows."""
    user: str | None = None
    working_dir: str | None = Field(default=None, pattern="^/")
    """It is created if the image lacks it."""
    env: dict[str, str] = {}
    command: tuple[str, ...] = ()
    """A program that runs in the background from the start, such as a server."""
    healthcheck: Healthcheck | None = None
    architecture: str | None = None
    """What uname -m must print."""
    name: str = "default"
    """The name by which the task finds the sandbox, as in sandbox(name)."""

    def __hash__(self) -> int:
        """Inspect keeps configurations in sets, and a dict has no hash."""
        return hash((self.model_dump_json(exclude={"env"}), frozenset(self.env.items())))
