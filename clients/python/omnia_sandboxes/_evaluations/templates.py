"""Builds the Dockerfiles of a run's tasks, each once for all samples."""

import asyncio
import logging
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from .. import _settings
from .._build import BUILD_SECONDS, Build, Template
from .._transport.front import Front
from .container import Recipe
from .shared import Shared

# The key of the metadata that tells the sandbox of a build from those of samples.
ROLE_KEY = "role"
# A build is reported after this long, and then at most this often: whenever it has another step, or else each minute.
REPORT_SECONDS = 10
REPEAT_SECONDS = 60
_STEP = re.compile(r"\[\d+/\d+] ")


class Templates:
    def __init__(self, front: Callable[[], Awaitable[Front]], start_seconds: float, logger: logging.Logger) -> None:
        self._front = front
        self._timeout = start_seconds + BUILD_SECONDS
        self._logger = logger
        self._results = Shared()
        self._running: set[Build] = set()

    async def parse(self, recipe: Recipe) -> Any:
        return await Build(await self._front(), self._timeout, None).parse(*_arguments(recipe, {}))

    async def get(self, recipe: Recipe, metadata: Mapping[str, str]) -> Template:
        """metadata is for the build's sandbox."""
        return await self._results.get(recipe, partial(self._build, recipe, {**metadata, ROLE_KEY: "build"}))

    def forget(self, recipe: Recipe, evicted: Template) -> None:
        self._results.forget(recipe, evicted)

    def abandon(self) -> list[Build]:
        """Stops waiting for the running builds, and returns them so that the caller can cancel them."""
        builds = list(self._running)
        self._running.clear()
        self._results.cancel_unfinished()
        return builds

    async def _build(self, recipe: Recipe, metadata: Mapping[str, str]) -> Template:
        progress = _Progress(recipe.folder / recipe.dockerfile, self._logger)
        build = Build(await self._front(), self._timeout, progress.add)
        self._running.add(build)
        reports = asyncio.create_task(progress.report())
        try:
            return await build.run(recipe.folder, *_arguments(recipe, metadata))
        finally:
            reports.cancel()
            self._running.discard(build)


class _Progress:
    """Logs the step of a build as a warning, because harnesses show nothing else by default."""

    def __init__(self, dockerfile: Path, logger: logging.Logger) -> None:
        self._dockerfile = dockerfile
        self._logger = logger
        self._step = "waiting for its sandbox"
        logger.info("Building %s", dockerfile)

    def add(self, line: str) -> None:
        self._logger.debug("Building %s: %s", self._dockerfile.parent, line)
        if _STEP.match(line):
            self._step = line

    async def report(self) -> None:
        started = reported_at = time.monotonic()
        reported = ""
        while True:
            await asyncio.sleep(REPORT_SECONDS)
            now = time.monotonic()
            if self._step != reported or now - reported_at >= REPEAT_SECONDS:
                self._logger.warning("Building %s for %.0f s: %.200s", self._dockerfile, now - started, self._step)
                reported = self._step
                reported_at = now


def _arguments(recipe: Recipe, metadata: Mapping[str, str]) -> tuple[Path, dict[str, object], dict[str, object]]:
    """Returns the arguments of Build.parse."""
    images = {name: {"user": image.user, "shell": image.shell, "home": image.home} for name, image in recipe.images}
    dockerfile: dict[str, object] = {
        "args": dict(recipe.args),
        "noStart": True,
        "target": recipe.target,
        "dockerDefaults": recipe.docker_defaults,
        "imageConfigs": images,
    }
    options: dict[str, object] = {
        "settings": {**_settings.chosen(None, *recipe.size, network=True), "metadata": metadata or None},
        "recipe": {"skipCache": not recipe.cache},
        "evictable": True,
    }
    return recipe.folder / recipe.dockerfile, dockerfile, options
