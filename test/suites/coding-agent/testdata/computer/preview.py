"""Starts a development server, prints its link for a browser, changes its page, and stops it."""

from pathlib import Path

from omnia_sandboxes import Sandbox
from support import read_until, status_of

with Sandbox.create("my-agent", "preview") as sandbox:
    sandbox.files.upload(Path(__file__).with_name("devserver.py"), "devserver.py")
    sandbox.files.write("version", "one")
    server = sandbox.commands.run("python3 devserver.py", background=True)
    read_until(server, "listening")
    link = sandbox.get_url(3000)
    print(link, flush=True)

    log = read_until(server, "the page saw one")
    sandbox.files.write("version", "two")
    print((log + read_until(server, "the page saw two")).strip())

    print("with the link's token:", status_of(link))
    print("without a token:", status_of(link, with_token=False))
    print("stopped:", server.kill(), server.wait().exit_code, status_of(link))
