"""What the programs of this folder share."""

import os
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import parse_qs, urlsplit


def read_until(handle, text):
    """Returns the stdout of a process, up to the piece that completes a text."""
    seen = ""
    with closing(handle.output(timeout=90)) as output:
        for stream, data in output:
            seen += data.decode() if stream == "stdout" else ""
            if text in seen:
                return seen
    raise AssertionError(f"the process ended without {text!r}: {handle.wait()}")


def status_of(link, with_token=True):
    """Asks the gateway for a preview as a program does, and returns the status."""
    url = urlsplit(link)
    token = {"Omnia-Preview-Token": parse_qs(url.query)["sandbox_preview"][0]} if with_token else {}
    with closing(HTTPConnection(urlsplit(os.environ["OMNIA_SANDBOX_GATEWAY"]).netloc)) as connection:
        connection.request("GET", "/", headers={"Host": url.netloc, **token})
        return connection.getresponse().status
