import os
import time

import httpx

# Bounds every wait, in seconds, so that a test fails instead of hanging.
PATIENCE = 120


def until(holds):
    """Polls until a condition holds."""
    deadline = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def status_of(host, headers=()):
    """Asks the gateway for a preview's host, and returns the status."""
    return httpx.get(os.environ["E2B_API_URL"], headers={"host": host, **dict(headers)}).status_code
