"""A sandbox is forked while PostgreSQL and a terminal's job run in it."""

import unittest
from contextlib import closing

from omnia_sandboxes import CommandHandle, Sandbox
from store import archives
from support import RUNTIME, output_of

START = "service postgresql start && until pg_isready; do sleep 0.1; done"


def query(sandbox: Sandbox, sql: str) -> str:
    return output_of(sandbox, f'psql -qAt -c "{sql}"', user="postgres", cwd="/")


def read_until(terminal: CommandHandle, text: str) -> str:
    seen = ""
    with closing(terminal.output(timeout=90)) as output:
        for _, data in output:
            seen += data.decode()
            if text in seen:
                return seen
    raise AssertionError(f"the terminal ended without {text!r}: {seen!r}")


class ForksTest(unittest.TestCase):
    def test_each_fork_has_the_row_and_the_source_goes_on(self) -> None:
        source = Sandbox.create(RUNTIME, cpu=2, memory="1Gi", envs={"STAGE": "test"}, fail_on_loss=True)
        install = "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes postgresql"
        output_of(source, install, timeout=600)
        output_of(source, START, timeout=120)
        query(source, "create table notes (text text); insert into notes values ('before')")
        started = query(source, "select pg_postmaster_start_time()")

        # A shell that sees its job stop takes the terminal back, and would run the next line as a command.
        terminal = source.pty.create(["bash", "--norc", "-i"])
        terminal.send_stdin("sed -u 's/.*/the job read <&>/'\n")
        terminal.send_stdin("first\n")
        read_until(terminal, "the job read <first>")

        forks = source.fork(3, timeout=300, on_progress=print)
        self.assertEqual(len({sandbox.session for sandbox in [source, *forks]}), 4)
        self.assertEqual(len(archives()), 1)
        self.assertEqual(Sandbox.list_snapshots(RUNTIME), [])

        terminal.send_stdin("second\n")
        self.assertNotIn("Stopped", read_until(terminal, "the job read <second>"))
        self.assertEqual(query(source, "select pg_postmaster_start_time()"), started)
        query(source, "insert into notes values ('source')")

        for number, fork in enumerate(forks):
            self.assertEqual(output_of(fork, "echo $STAGE $(pgrep -c 'postgres|sed')"), "test 0")
            self.assertEqual(fork.get_info().memory, 1024)
            output_of(fork, START, timeout=120)
            query(fork, f"insert into notes values ('fork {number}')")
        notes = [
            query(sandbox, "select string_agg(text, ', ' order by text) from notes") for sandbox in [source, *forks]
        ]
        self.assertEqual(notes, ["before, source", "before, fork 0", "before, fork 1", "before, fork 2"])
        self.assertEqual(
            output_of(forks[0], "dpkg --audit; dpkg --verify postgresql-common"),
            output_of(source, "dpkg --audit; dpkg --verify postgresql-common"),
        )
