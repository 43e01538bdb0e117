"""The blocking classes work after nest_asyncio has replaced asyncio's tasks. Each test is a process."""

from tests import test_programs


class NestAsyncio(test_programs.Case):
    prelude = "import nest_asyncio; nest_asyncio.apply()"

    test_in_a_running_event_loop = test_programs.Programs.test_in_a_running_event_loop


class NestAsyncioAfterTheFirstCall(test_programs.Case):
    def test_uploads_and_background_processes(self):
        self.check(
            """
            import nest_asyncio
            nest_asyncio.apply()
            sandbox.files.write("large", bytes(3_000_000))
            print(sandbox.commands.run("wc -c <large", background=True).wait(timeout=120).stdout, end="")
        """,
            "3000000\n",
        )
