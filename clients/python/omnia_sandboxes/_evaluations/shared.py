"""Does work once for all samples of a run."""

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from concurrent import futures
from typing import Any

from .. import _lease
from .._errors import BuildFailed


def is_fault_of_task(error: BaseException | None) -> bool:
    """Reports whether a build has failed in a way that another attempt would repeat."""
    return isinstance(error, BuildFailed) and error.reason in ("StepFailed", "Invalid")


class Shared:
    """Work that is done once for all samples. A caller who is cancelled leaves it to the others."""

    def __init__(self) -> None:
        self._work: dict[Hashable, futures.Future[Any]] = {}

    async def get[T](self, key: Hashable, start: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Starts the work again if it has failed, unless another attempt would fail too."""
        work: futures.Future[T] | None = self._work.get(key)
        if not work or work.done() and work.exception() and not is_fault_of_task(work.exception()):
            work = self._work[key] = _lease.in_background(start())
        return await asyncio.shield(asyncio.wrap_future(work))

    def forget(self, key: Hashable, outdated: object) -> None:
        work = self._work.get(key)
        if work and work.done() and not work.exception() and work.result() is outdated:
            del self._work[key]

    def cancel_unfinished(self) -> None:
        for key, work in list(self._work.items()):
            if work.cancel():
                del self._work[key]
