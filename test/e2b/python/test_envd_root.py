"""Folders and users, against a class of `init --e2b --full-root --snapshots` whose image has WORKDIR /app."""

import e2b
import pytest
from e2b_code_interpreter import Sandbox
from support import PATIENCE


@pytest.fixture(scope="module")
def sandbox():
    with Sandbox.create(request_timeout=PATIENCE) as created:
        yield created


def test_commands_files_and_code_start_at_home(sandbox):
    assert sandbox.files.write("a.txt", "text").path == "/home/user/a.txt"
    assert sandbox.commands.run("cat a.txt").stdout == "text"
    assert sandbox.commands.run("pwd", user="root").stdout == "/root\n"
    for context in (None, sandbox.create_code_context()):
        assert sandbox.run_code("import os; os.getcwd()", context=context).text == "/home/user"


@pytest.mark.parametrize("user", ["user", "root"])
def test_setsid_and_a_process_substitution_work_for_each_user(sandbox, user):
    assert sandbox.commands.run("setsid bash -c 'echo passed > >(sleep 0.3; cat)'", user=user).stdout == "passed\n"


def test_a_user_with_sudo_reads_what_it_writes(sandbox):
    sandbox.commands.run("chmod 700 /root", user="root")
    sandbox.files.write("/root/private/a", "text")
    assert sandbox.files.exists("/root/private/a")
    assert sandbox.files.read("/root/private/a") == "text"
    assert [entry.name for entry in sandbox.files.list("/root/private")] == ["a"]
    sandbox.files.watch_dir("/root/private").stop()
    with pytest.raises(e2b.CommandExitException, match="Permission denied"):
        sandbox.commands.run("cat /root/private/a")


@pytest.mark.parametrize(("name", "folder"), [("unnamed", "/home/user"), ("named", "/tmp/site")])
def test_a_template_is_built_where_its_commands_run(name, folder):
    template = e2b.Template().from_base_image()
    if name == "named":
        template = template.set_workdir(folder)
    e2b.Template.build(template.run_cmd("pwd >built"), name)
    with Sandbox.create(name, request_timeout=PATIENCE) as sandbox:
        assert sandbox.commands.run("cat built; pwd").stdout.split() == [folder, folder]
