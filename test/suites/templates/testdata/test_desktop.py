"""Debian's Xvfb and Chromium start again after a resume and in a fork. The template app starts Xvfb."""

import unittest

from omnia_sandboxes import Sandbox
from support import RUNTIME, kubectl, output_of

CHROMIUM = """chromium --no-sandbox --no-first-run --disable-gpu --disable-background-networking \
    --disable-component-update --disable-sync --user-data-dir=/profile --enable-logging=stderr"""
# The browser loads a page by the sandbox's host name, which the egress proxy would refuse.
BROWSE = f"""until xwininfo -root; do sleep 0.2; done >/dev/null 2>&1
mkdir -p /site; echo '<title>It works</title>' >/site/index.html
busybox httpd -h /site -p 8000
curl -sf $(hostname):8000 >/dev/null || exit
{CHROMIUM} http://$(hostname):8000 >/log 2>&1 &
until {{ xwininfo -root -tree; cat /log; }} | grep -om1 'It works\\|on another computer'; do sleep 0.5; done"""


class DesktopTest(unittest.TestCase):
    def test_resume_and_fork(self):
        sandbox = Sandbox.create(RUNTIME, snapshot="app", timeout=600)
        self.assertEqual(output_of(sandbox, BROWSE, timeout=300), "It works")
        # In a new container, the lock's process ID often belongs to another process. This one always does.
        output_of(sandbox, "printf '%10d\\n' 1 >/tmp/.X99-lock; test -L /profile/SingletonLock")

        sandbox.suspend()
        with sandbox.fork(timeout=600)[0] as fork:
            self.assertEqual(output_of(fork, BROWSE, timeout=300), "It works")
        self.check_fork_without_the_options(sandbox)
        resumed = Sandbox.create(RUNTIME, sandbox.session, snapshot="app", timeout=600)
        self.assertEqual(output_of(resumed, BROWSE, timeout=300), "It works")

    def check_fork_without_the_options(self, source):
        patch = "spec: {hostname: another, toolServer: {removeStaleLocks: false}}"
        kubectl("patch", "sbc", "my-agent-shell", "--type=merge", "-p", patch)
        with source.fork(timeout=600)[0] as fork:
            waiting = (fork.commands.run("sleep 0.2").notice for _ in range(300))
            self.assertRegex(next(filter(None, waiting)), "(?s)start command.*exited with 1.*Server is already active")
            output_of(fork, "rm /tmp/.X99-lock; Xvfb :99 >/dev/null 2>&1 &")
            self.assertEqual(output_of(fork, BROWSE, timeout=300), "on another computer")
