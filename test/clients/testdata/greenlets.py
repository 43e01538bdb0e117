"""The blocking classes work in programs whose threads gevent or eventlet has replaced. Each test is a process."""

from tests import test_programs

GEVENT = "from gevent import monkey, spawn, Timeout; monkey.patch_all()"


class Gevent(test_programs.Case):
    prelude = GEVENT

    def test_django_and_asyncio_see_no_running_event_loop(self):
        self.check(
            """
            import django
            from django.conf import settings
            from django.db import connection
            settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
            django.setup()

            def query(text):
                print(*connection.cursor().execute("select %s", [text]).fetchone())
            query("after a call")
            sandbox.commands.run("printf callback", on_stdout=query)

            async def main():
                say("in asyncio")
            asyncio.run(main())
        """,
            "after a call\ncallback\nin asyncio\n",
        )

    def test_other_greenlets_run_during_a_call(self):
        self.check(
            """
            command = f"echo; until [ -e {sandbox.session} ]; do sleep 0.02; done"
            result = sandbox.commands.run(command, on_stdout=lambda _: spawn(sandbox.files.write, sandbox.session, ""))
            print(result.exit_code)
        """,
            "0\n",
        )

    def test_a_timeout_kills_the_command(self):
        self.check(
            """
            import greenlet
            main = greenlet.getcurrent()
            try:
                command = "echo $$ >pid; echo; while echo >&2; do sleep 0.05; done"
                sandbox.commands.run(command, on_stdout=lambda _: spawn(main.throw, Timeout()))
            except Timeout:
                print(sandbox.commands.run("while kill -0 $(cat pid); do sleep 0.02; done").timed_out)
        """,
            "False\n",
        )

    def test_a_folder_is_copied_both_ways(self):
        self.check(
            """
            import tempfile
            sandbox.commands.run("mkdir folder; seq 1000000 >folder/numbers")
            with tempfile.TemporaryDirectory() as local:
                sandbox.files.download("folder", local)
                sandbox.files.upload(local, "copy")
            print(sandbox.commands.run("diff -r folder copy").exit_code)
        """,
            "0\n",
        )

    test_in_a_forked_process = test_programs.Programs.test_in_a_forked_process
    test_in_an_exit_handler = test_programs.Programs.test_in_an_exit_handler


class GeventAfterTheImport(Gevent):
    """This is the order in a server that loads the application before it starts its workers."""

    prelude = "import omnia_sandboxes, warnings; warnings.filterwarnings('ignore', 'Monkey-patching ssl'); " + GEVENT


class Eventlet(Gevent):
    """On Python 3.15, monkey_patch() logs a lock that it cannot replace, even if nothing else is imported."""

    prelude = (
        "import logging, warnings; warnings.filterwarnings('ignore', '(?s).*Eventlet is deprecated');"
        "from eventlet import monkey_patch, spawn, Timeout;"
        "logging.disable(); monkey_patch(); logging.disable(logging.NOTSET)"
    )
