"""The sandbox provider "omnia" for Inspect AI: inspect eval task.py --sandbox omnia.

Inspect finds it by the package's entry point. A task's configuration is a compose file, a Dockerfile or an OmniaConfig.
"""

from ._config import Build, Healthcheck, OmniaConfig
from ._environment import OmniaSandboxEnvironment
from ._task import KEEP_ALIVE as KEEP_ALIVE

__all__ = ["Build", "Healthcheck", "OmniaConfig", "OmniaSandboxEnvironment"]
