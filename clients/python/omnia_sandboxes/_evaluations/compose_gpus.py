"""Reads the GPUs that a service of a compose file asks for."""

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from .compose_file import as_list, as_mapping, nested
from .container import ALL_GPUS
from .differences import Difference

_RESERVATIONS = "deploy.resources.reservations.devices"
_VISIBLE = "NVIDIA_VISIBLE_DEVICES"
_CDI_PREFIX = "nvidia.com/gpu="


class GPUs(NamedTuple):
    number: int = 0
    differences: tuple[Difference, ...] = ()


def gpus_of(service: Mapping[str, Any], env: Mapping[str, str]) -> GPUs:
    """Adds up the service's requests. It raises ValueError for a device that is not a GPU."""
    reserved = as_list(_RESERVATIONS, nested(service, "deploy", "resources", "reservations").get("devices"))
    own = [{}] if service.get("gpus") == "all" else as_list("gpus", service.get("gpus"))
    requests = [_request(_RESERVATIONS, _only_gpu(entry)) for entry in reserved]
    requests += [_request("gpus", as_mapping("gpus", entry)) for entry in own]
    if not requests and service.get("runtime") == "nvidia":
        visible = env.get(_VISIBLE, "all")  # CUDA's images have that.
        return GPUs() if visible in ("", "none", "void") else _named(visible.split(","))
    numbers = [request.number for request in requests]
    differences = tuple(difference for request in requests for difference in request.differences)
    return GPUs(ALL_GPUS if ALL_GPUS in numbers else sum(numbers), differences)


def _only_gpu(entry: object) -> Mapping[str, Any]:
    device = as_mapping(_RESERVATIONS, entry)
    ids = [str(each) for each in as_list("device_ids", device.get("device_ids"))]
    is_cdi = device.get("driver") == "cdi"
    if is_cdi and ids and all(each.startswith(_CDI_PREFIX) for each in ids):
        return {"device_ids": [each.removeprefix(_CDI_PREFIX) for each in ids]}
    if not is_cdi and (
        device.get("driver") == "nvidia" or "gpu" in as_list("capabilities", device.get("capabilities"))
    ):
        return device
    raise ValueError(f"{_RESERVATIONS} has a device that is not supported (a sandbox can have only GPUs)")


def _request(key: str, device: Mapping[str, Any]) -> GPUs:
    if ids := as_list("device_ids", device.get("device_ids")):
        return _named([str(each) for each in ids])
    count = str(device.get("count", "all")).lower()
    if count in ("all", "-1"):
        return GPUs(ALL_GPUS)
    if not re.fullmatch("[0-9]{1,4}", count):
        raise ValueError(f"{key} has the count {count!r}: give a whole number, or all")
    return GPUs(int(count))


def _named(ids: list[str]) -> GPUs:
    if "all" in ids:
        return GPUs(ALL_GPUS)
    detail = f"the task names the GPUs {', '.join(ids)}, and gets any of the class's instead"
    return GPUs(len(ids), (Difference("gpu-model", detail),))
