"""The hosts that the suite's name server knows."""

from omnia_sandboxes import Sandbox
from support import RUNTIME

SITE = "www.hosts.example.com"
DOWN = "down.hosts.example.com"
PRIVATE = "private.hosts.example.com"
MISSING = "missing.hosts.example.com"
# What the site answers at its ports 443 and 80.
OVER_TLS, PLAIN = "the site over TLS", "hello"


def first():
    return Sandbox.connect(RUNTIME, "first")
