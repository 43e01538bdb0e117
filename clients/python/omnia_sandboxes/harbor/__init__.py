"""Runs Harbor's trials in sandboxes: harbor run --env omnia_sandboxes.harbor:OmniaEnvironment --plugin omnia"""

from ._environment import OmniaEnvironment
from ._environment import OmniaOptions as OmniaOptions
from ._faults import RuntimeRequestError
from ._plugin import OmniaPlugin

__all__ = ["OmniaEnvironment", "OmniaPlugin", "RuntimeRequestError"]
