"""Results and errors that programs expect from E2B, against a class of `kubectl sandbox init --e2b`."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import e2b
import pytest
from e2b import CommandExitException, FileNotFoundException, InvalidArgumentException, SandboxException
from e2b_code_interpreter import Sandbox
from support import PATIENCE, status_of, until


@pytest.fixture(scope="module")
def sandbox():
    with Sandbox.create(timeout=900, request_timeout=PATIENCE) as created:
        created.commands.run("cd /tmp; mkdir -p folder/inner; echo text >file; ln -s folder/inner link")
        yield created


def test_setsid_becomes_its_command(sandbox):
    with pytest.raises(CommandExitException) as failure:
        sandbox.commands.run("setsid sh -c 'sleep 1; echo hi; exit 3'")
    assert (failure.value.exit_code, failure.value.stdout) == (3, "hi\n")


def test_a_process_substitution_is_waited_for(sandbox):
    assert sandbox.commands.run("echo passed > >(sleep 0.3; cat)").stdout == "passed\n"
    assert "Output may be missing" in sandbox.commands.run("echo late > >(sleep 600; cat)").stderr
    assert sandbox.commands.run("sleep 600 &").stderr == ""


def test_a_syntax_error_quotes_only_the_command(sandbox):
    with pytest.raises(CommandExitException) as failure:
        sandbox.commands.run("echo (")
    assert failure.value.stderr.endswith("line 1: `echo ('\n")


@pytest.mark.parametrize(
    ("method", "arguments", "kind", "words"),
    [
        ("read", ["/tmp/folder"], InvalidArgumentException, "path '/tmp/folder' is a directory"),
        ("read", ["/tmp/missing"], FileNotFoundException, "path '/tmp/missing' does not exist"),
        ("read", ["/tmp/file/child"], SandboxException, "not a directory"),
        ("read", ["/tmp/file/"], SandboxException, "not a directory"),
        ("list", ["/tmp/file"], InvalidArgumentException, "path is not a directory: /tmp/file"),
        ("list", ["/tmp/missing"], FileNotFoundException, "path not found"),
        ("watch_dir", ["/tmp/file"], InvalidArgumentException, "not a directory"),
        ("get_info", ["/tmp/file/child"], SandboxException, "not a directory"),
        ("make_dir", ["/tmp/file"], InvalidArgumentException, "path already exists but it is not a directory"),
        ("make_dir", ["/tmp/file/child"], SandboxException, "not a directory"),
        ("write", ["/tmp/folder", "x"], InvalidArgumentException, "path is a directory: /tmp/folder"),
        ("write", ["/tmp/file/child", "x"], SandboxException, "not a directory"),
        ("write", ["/tmp/new/", "x"], InvalidArgumentException, "path is a directory: /tmp/new/"),
        ("write", ["~root/x", "x"], InvalidArgumentException, "cannot expand user-specific home dir"),
        ("rename", ["/tmp/missing", "/tmp/new"], FileNotFoundException, "source file not found"),
        ("rename", ["/tmp/file", "/tmp/new/"], InvalidArgumentException, "is a directory"),
        ("rename", ["/tmp/file", "/tmp/file/child"], SandboxException, "not a directory"),
    ],
)
def test_errors_of_files(sandbox, method, arguments, kind, words):
    with pytest.raises(kind, match=words) as failure:
        getattr(sandbox.files, method)(*arguments)
    assert type(failure.value) is kind
    assert not sandbox.files.exists("/tmp/new")


def test_a_missing_cwd(sandbox):
    with pytest.raises(InvalidArgumentException, match="cwd '/tmp/missing' does not exist"):
        sandbox.commands.run("true", cwd="/tmp/missing")


def test_the_parent_of_a_link_is_that_of_its_target(sandbox):
    sandbox.files.write("/tmp/link/../x", "text")
    assert sandbox.commands.run("cat /tmp/folder/x; pwd", cwd="/tmp/link/..").stdout == "text/tmp/folder\n"
    assert sandbox.files.read("/tmp/link/../x") == "text"
    sandbox.files.remove("/tmp/link/../x")
    assert not sandbox.files.exists("/tmp/folder/x")


def test_256_commands_run_at_once(sandbox):
    running = [sandbox.commands.run("exec cat", background=True, stdin=True, timeout=0) for _ in range(256)]
    with pytest.raises(e2b.RateLimitException, match="256"):
        sandbox.commands.run("true")
    for command in running:
        sandbox.commands.close_stdin(command.pid)
    assert {command.wait().exit_code for command in running} == {0}


@pytest.mark.parametrize("call", ["commands.run", "run_code"])
def test_a_call_says_that_its_sandbox_was_killed(call):
    sandbox = Sandbox.create(request_timeout=PATIENCE)
    with ThreadPoolExecutor() as pool:
        if call == "run_code":
            waiting = pool.submit(sandbox.run_code, "import time; open('begun', 'w'); time.sleep(600)")
        else:
            waiting = pool.submit(sandbox.commands.run, "touch begun; sleep 600")
        until(lambda: waiting.done() or sandbox.files.exists("begun"))
        sandbox.kill()
        with pytest.raises(e2b.TimeoutException, match="sandbox was killed.* while the request was in"):
            waiting.result()


def test_a_command_says_that_its_sandbox_was_killed_although_the_pod_is_slow_to_end():
    """The tool server is stopped, so the gateway has to end the stream."""
    sandbox = Sandbox.create(request_timeout=PATIENCE)
    command = sandbox.commands.run(f"exec -a {sandbox.sandbox_id} sleep 600", background=True, timeout=0)
    until(lambda: parent_of(sandbox.sandbox_id))
    os.kill(parent_of(sandbox.sandbox_id), signal.SIGSTOP)
    sandbox.kill()
    with pytest.raises(e2b.TimeoutException, match="sandbox was killed.* while the request was in"):
        command.wait()


def parent_of(name):
    """Finds a process of a sandbox from outside, which the harness allows because it has no nodes."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (process / "cmdline").read_bytes().startswith(name.encode()):
                return int((process / "stat").read_text().split()[3])
    return None


def test_a_preview_is_forbidden_until_its_sandbox_has_ended():
    sandbox = Sandbox.create(request_timeout=PATIENCE)
    host = sandbox.get_host(3000)
    assert status_of(host) == 403
    assert status_of(host, {"e2b-traffic-access-token": "wrong"}) == 403
    sandbox.kill()
    until(lambda: status_of(host) == 502)
    assert status_of(host, {"e2b-traffic-access-token": sandbox.traffic_access_token}) == 502
