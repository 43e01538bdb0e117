"""A sandbox's use of CPU, memory and disk."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any


@dataclass(frozen=True)
class Metrics:
    """CPU is in cores, and the rest in bytes. A figure is None if the sandbox cannot tell it, or has no such limit.

    cpu_used is the average of the last few seconds. memory_used does not include memory_cached, the content of files.
    The disk is the volume that holds the working folder.
    """

    time: datetime
    cpu_used: float | None
    cpu_limit: float | None
    memory_used: int | None
    memory_cached: int | None
    memory_limit: int | None
    disk_used: int | None
    disk_limit: int | None


def metrics_of(sample: Mapping[str, Any]) -> Metrics:
    return Metrics(
        time=datetime.fromisoformat(sample["time"]),
        cpu_used=sample.get("cpuUsed"),
        cpu_limit=sample.get("cpuLimit"),
        memory_used=sample.get("memoryUsed"),
        memory_cached=sample.get("memoryCached"),
        memory_limit=sample.get("memoryLimit"),
        disk_used=sample.get("diskUsed"),
        disk_limit=sample.get("diskLimit"),
    )
