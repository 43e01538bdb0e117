"""The class is that of kubectl sandbox init --snapshots, without root."""

import unittest

from omnia_sandboxes import Sandbox
from support import RUNTIME, output_of

LIST = "find ~ /tmp /work /var/tmp -mindepth 1 -path '*/kept*' -printf '%p %u %m %T@ %l\\n' | sort"


class WithoutRootTest(unittest.TestCase):
    def test_a_fork_has_home_tmp_and_scratch(self) -> None:
        source = Sandbox.create(RUNTIME)
        output_of(
            source,
            """set -e
            for folder in ~ /tmp /work /var/tmp; do
                mkdir $folder/kept
                echo $folder >$folder/kept/file
                ln -s file $folder/kept/link
                chmod 500 $folder/kept
            done
            touch /dev/shm/memory""",
        )
        listing = output_of(source, LIST)
        self.assertEqual(len(listing.splitlines()), 12)

        (fork,) = source.fork()
        self.assertEqual(output_of(fork, "whoami"), "sandbox")
        self.assertEqual(output_of(fork, LIST), listing)
        contents = output_of(fork, "cat {~,/tmp,/work,/var/tmp}/kept/link")
        self.assertEqual(contents.split(), ["/home/sandbox", "/tmp", "/work", "/var/tmp"])
        self.assertFalse(fork.files.exists("/dev/shm/memory"))
