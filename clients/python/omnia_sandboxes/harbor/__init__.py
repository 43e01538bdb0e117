"""Runs Harbor's trials in sandboxes: harbor run --env omnia_sandboxes.harbor:OmniaEnvironment"""

from ._environment import OmniaEnvironment
from ._environment import OmniaOptions as OmniaOptions
from ._faults import RuntimeRequestError
from ._plugin import OmniaPlugin

__all__ = ["OmniaEnvironment", "OmniaPlugin", "RuntimeRequestError"]

# Harbor's error for a wrong option shows the class's module as the import path to use.
OmniaEnvironment.__module__ = __name__
