"""The public methods of the unmodified e2b, against a class of `kubectl sandbox init --e2b`."""

import io
import os
import uuid
from datetime import UTC, datetime, timedelta

import e2b
import httpx
import pytest
from e2b import CommandExitException, FileNotFoundException, SandboxException, SandboxNotFoundException, SandboxQuery
from support import PATIENCE, status_of, until

SDK = e2b
METADATA = {"suite": "sdk", "odd": "a&b=c %/é+"}
RUNNING = e2b.SandboxState.RUNNING
PAUSED = e2b.SandboxState.PAUSED


@pytest.fixture(scope="module")
def sandbox(sdk):
    created = sdk.Sandbox.create(envs={"OWN": "value"}, metadata=METADATA, timeout=900, request_timeout=PATIENCE)
    yield created
    created.kill()


def prints(sandbox, command, **options):
    return sandbox.commands.run(command, **options).stdout.strip()


def listed(sdk, **query):
    return [info.sandbox_id for info in sdk.Sandbox.list(SandboxQuery(**query)).next_items()]


def stream_input(sdk, target, pid, pieces):
    if not sdk.is_async:
        target.stream_input(pid, pieces)
        return
    stream = target.stream_input(pid)
    for piece in pieces:
        stream.send(piece)
    stream.close()


def watch(sdk, sandbox, path, **options):
    """Returns the handle, and a function that returns all events so far. The blocking SDK polls for them."""
    events = []
    if sdk.is_async:
        return sandbox.files.watch_dir(path, events.append, **options), lambda: events
    handle = sandbox.files.watch_dir(path, **options)
    return handle, lambda: events.extend(handle.get_new_events()) or events


def test_commands_run(sandbox):
    assert prints(sandbox, "echo $(whoami) $HOME $PWD $OWN") == "user /home/user /home/user value"
    assert prints(sandbox, "echo $PWD $OWN", cwd="/tmp", envs={"OWN": "other"}, user="user") == "/tmp other"
    assert prints(sandbox, "print(6 * 7)", shell=["python3", "-c"]) == "42"
    pieces = []
    assert sandbox.commands.run("echo é", on_stdout=pieces.append, retain_output=False).stdout is None
    with pytest.raises(CommandExitException) as failure:
        sandbox.commands.run("echo err >&2; exit 3", on_stderr=pieces.append)
    assert (failure.value.exit_code, failure.value.stderr) == (3, "err\n")
    assert pieces == ["é\n", "err\n"]
    with pytest.raises(e2b.TimeoutException):
        sandbox.commands.run("sleep 60", timeout=0.3)
    with pytest.raises(e2b.InvalidArgumentException, match="runs everything as user"):
        sandbox.commands.run("true", user="root")


def test_commands_know_their_sandbox(sandbox):
    assert prints(sandbox, "echo $E2B_SANDBOX $E2B_SANDBOX_ID $E2B_TEMPLATE_ID") == f"true {sandbox.sandbox_id} shell"


def test_commands_list_send_stdin_close_stdin_and_connect(sandbox):
    cat = sandbox.commands.run("cat", background=True, stdin=True)
    assert [process.args[-1] for process in sandbox.commands.list() if process.pid == cat.pid] == ["cat"]
    cat.disconnect()
    again = sandbox.commands.connect(cat.pid)
    sandbox.commands.send_stdin(cat.pid, "é")
    again.send_stdin(b"!")
    sandbox.commands.close_stdin(cat.pid)
    assert again.wait().stdout == "é!"


def test_commands_stream_input(sdk, sandbox):
    cat = sandbox.commands.run("cat", background=True, stdin=True)
    stream_input(sdk, sandbox.commands, cat.pid, ["a\n", b"b\n"])
    cat.close_stdin()
    assert cat.wait().stdout == "a\nb\n"


def test_commands_kill(sandbox):
    sleeping = sandbox.commands.run("sleep 600", background=True)
    assert sleeping.kill()
    with pytest.raises(CommandExitException):
        sleeping.wait()
    assert not sandbox.commands.kill(sleeping.pid)


def test_pty(sdk, sandbox):
    screen = bytearray()
    on_data = {"on_data": screen.extend} if sdk.is_async else {}
    terminal = sandbox.pty.create(e2b.PtySize(rows=24, cols=80), **on_data)
    terminal.disconnect()
    again = sandbox.pty.connect(terminal.pid, **on_data)
    sandbox.pty.resize(terminal.pid, e2b.PtySize(rows=50, cols=132))
    sandbox.pty.send_stdin(terminal.pid, b"stty size\n")
    stream_input(sdk, sandbox.pty, terminal.pid, [b"ex", b"it\n"])
    again.wait(**({} if sdk.is_async else {"on_pty": screen.extend}))
    assert b"50 132" in screen
    assert not sandbox.pty.kill(terminal.pid)
    assert sandbox.pty.kill(sandbox.pty.create(e2b.PtySize(rows=24, cols=80), **on_data).pid)


def test_files_write_write_files_and_read(sandbox):
    files = sandbox.files
    large = os.urandom(3 << 20)
    assert files.write("dir/text", "é").path == "/home/user/dir/text"
    files.write("dir/large", large)
    files.write("dir/zipped", "zipped", gzip=True)
    files.write("dir/streamed", io.BytesIO(b"streamed"))
    files.write_files([{"path": "dir/sub/a", "data": "a"}, {"path": "~/dir/sub/é %20", "data": ""}])
    names = ["text", "zipped", "streamed", "sub/a", "sub/é %20"]
    assert [files.read(f"dir/{name}") for name in names] == ["é", "zipped", "streamed", "a", ""]
    assert files.read("dir/large", format="bytes", gzip=True) == large
    assert b"".join(files.read("dir/large", format="stream")) == large
    with pytest.raises(FileNotFoundException):
        files.read("missing")
    with pytest.raises(SandboxException, match="/home/user"):
        files.write("/usr/read-only", "")


def test_files_make_dir_rename_list_get_info_exists_and_remove(sandbox):
    files = sandbox.files
    assert [files.make_dir("tree/deep"), files.make_dir("tree/deep")] == [True, False]
    files.write("/tmp/a", "abc")
    assert files.rename("/tmp/a", "tree/deep/b").name == "b"
    assert [(entry.name, entry.type.value) for entry in files.list("tree", depth=2)] == [("deep", "dir"), ("b", "file")]
    info = files.get_info("tree/deep/b")
    assert (info.size, info.owner, info.permissions) == (3, "user", "-rw-r--r--")
    assert abs(info.modified_time - datetime.now(UTC)) < timedelta(seconds=PATIENCE)
    sandbox.commands.run("ln -s deep/b tree/link")
    assert files.get_info("tree/link").symlink_target == "/home/user/tree/deep/b"
    files.remove("tree")
    assert not files.exists("tree")


def test_files_have_metadata(sandbox):
    assert sandbox.files.write("described/a", "a", metadata={"origin": "test"}).metadata == {"origin": "test"}
    assert sandbox.files.get_info("described/a").metadata == {"origin": "test"}
    assert [entry.metadata for entry in sandbox.files.list("described")] == [{"origin": "test"}]


def test_files_watch_dir(sdk, sandbox):
    sandbox.files.make_dir("watched/deep")
    handle, events = watch(sdk, sandbox, "watched", recursive=True, include_entry=True)
    sandbox.files.write("watched/deep/a", "abc")
    until(lambda: ("write", "deep/a", 3) in [(event.type.value, event.name, event.entry.size) for event in events()])
    handle.stop()


def test_git(sandbox):
    git = sandbox.git
    git.init("origin", bare=True, initial_branch="main")
    git.init("repo", initial_branch="main")
    git.configure_user("Agent", "agent@example.com")
    git.set_config("core.abbrev", "9")
    assert git.get_config("core.abbrev") == "9"
    sandbox.files.write("repo/a", "a")
    git.add("repo")
    git.commit("repo", "Add a")
    git.remote_add("repo", "origin", "/home/user/origin")
    assert git.remote_get("repo", "origin") == "/home/user/origin"
    git.push("repo", remote="origin", branch="main")
    git.clone("/home/user/origin", path="copy")
    git.pull("copy")
    git.create_branch("copy", "topic")
    assert git.branches("copy").current_branch == "topic"
    git.checkout_branch("copy", "main")
    git.delete_branch("copy", "topic")
    sandbox.files.write("copy/a", "changed")
    git.restore("copy", paths=["a"])
    git.reset("copy", mode="hard")
    assert git.status("copy").is_clean
    git.dangerously_authenticate("agent", "secret", host="git.example.com")
    assert "agent:secret@git.example.com" in sandbox.files.read(".git-credentials")


def test_get_host_leads_to_a_port_with_the_traffic_token(sandbox):
    server = sandbox.commands.run("python3 -m http.server 3000 --bind 127.0.0.1", background=True)
    until(lambda: status_of(sandbox.get_host(3000), {"e2b-traffic-access-token": sandbox.traffic_access_token}) == 200)
    assert status_of(sandbox.get_host(3000)) == 403
    server.kill()


def test_get_info_set_timeout_and_connect(sdk, sandbox):
    def ends_in():
        return (sdk.Sandbox.get_info(sandbox.sandbox_id).end_at - datetime.now(UTC)).total_seconds()

    info = sandbox.get_info()
    assert (info.sandbox_id, info.state, info.template_id) == (sandbox.sandbox_id, RUNNING, "shell")
    assert (info.metadata, info.cpu_count, info.lifecycle["on_timeout"]) == (METADATA, 1, "kill")
    sandbox.set_timeout(7200)
    assert prints(sdk.Sandbox.connect(sandbox.sandbox_id, timeout=60), "echo $OWN") == "value"
    assert ends_in() > 7000, "connect never shortens the timeout"
    sdk.Sandbox.set_timeout(sandbox.sandbox_id, 900)
    assert ends_in() < 902


def test_list_filters_and_pages(sdk, sandbox):
    assert listed(sdk, metadata=METADATA, state=[RUNNING], template="base") == [sandbox.sandbox_id]
    assert listed(sdk, metadata={"suite": "none"}) == []
    assert listed(sdk, state=[PAUSED]) == []
    assert listed(sdk, started_after=datetime.now() + timedelta(hours=1)) == []
    second = sdk.Sandbox.create(request_timeout=PATIENCE)
    pages = sdk.Sandbox.list(limit=1, order="asc")
    assert [info.sandbox_id for info in pages.next_items()] == [sandbox.sandbox_id]
    assert [info.sandbox_id for info in pages.next_items()] == [second.sandbox_id]
    assert not pages.has_next
    second.kill()


def test_get_metrics(sdk, sandbox):
    sandbox.files.write("measured", "some bytes")
    until(lambda: sandbox.get_metrics()[-1].disk_used > 0)
    for latest in (sandbox.get_metrics()[-1], sdk.Sandbox.get_metrics(sandbox.sandbox_id)[-1]):
        assert 0 < latest.disk_used < latest.disk_total  # CPU and memory need a real pod's cgroup
        assert abs(latest.timestamp - datetime.now(UTC)) < timedelta(seconds=PATIENCE)
    assert sandbox.get_metrics(end=datetime.now() - timedelta(hours=1)) == []


REFUSED = {
    "pause": (lambda sdk, sandbox: sandbox.pause(mode="full"), "cannot keep memory"),
    "on_timeout": (
        lambda sdk, _: sdk.Sandbox.create(lifecycle={"on_timeout": {"action": "pause", "mode": "full"}}),
        "cannot keep memory",
    ),
    "update_network": (lambda sdk, sandbox: sandbox.update_network({"allow_out": ["example.com"]}), "sandbox allow"),
    "set_paused_retention": (lambda sdk, sandbox: sandbox.set_paused_retention(3600), "--suspension-retention"),
    "paused_retention": (
        lambda sdk, _: sdk.Sandbox.create(lifecycle={"paused_retention": 3600}),
        "--suspension-retention",
    ),
    "cpu_count": (lambda sdk, _: sdk.Sandbox.create(cpu_count=8), "maxCPU"),
    "memory_mb": (lambda sdk, sandbox: sandbox.connect(on_resume={"memory_mb": 8192}), "memoryMB.*cannot be changed"),
    "volume_mounts": (lambda sdk, _: sdk.Sandbox.create(volume_mounts={"/data": "any"}), "no such volume"),
    "mcp": (lambda sdk, _: sdk.Sandbox.create("shell", mcp={"any": {}}), "MCP gateway is not supported"),
    "get_mcp_token": (lambda sdk, sandbox: sandbox.get_mcp_token(), "runs everything as user"),
    "template": (lambda sdk, _: sdk.Sandbox.create("unknown"), "unknown"),
    "volume": (lambda sdk, _: sdk.Volume.create("any"), "init --volume"),
    "secret": (lambda sdk, _: sdk.Secret.create("any", "value"), "Connection"),
}


@pytest.mark.parametrize("name", REFUSED)
def test_what_is_not_supported_says_what_to_use(sdk, sandbox, name):
    call, remedy = REFUSED[name]
    with pytest.raises(Exception, match=remedy):
        call(sdk, sandbox)


def test_signed_urls_say_what_to_use(sandbox):
    assert "use files.read and files.write" in httpx.get(sandbox.download_url("a")).text
    assert "use files.read and files.write" in httpx.post(sandbox.upload_url("a")).text


def test_a_wrong_key_is_refused(sdk):
    with pytest.raises(e2b.AuthenticationException):
        sdk.Sandbox.create(api_key="e2b_00")


def test_a_pause_keeps_files_and_variables_and_not_processes(sdk, sandbox):
    sandbox.files.write("kept", "kept")
    sandbox.commands.run("sleep 600", background=True, timeout=0).disconnect()
    assert [sandbox.pause(strict=True), sandbox.beta_pause()] == [True, False]
    assert listed(sdk, state=[PAUSED]) == [sandbox.sandbox_id]
    until(lambda: not sandbox.is_running())

    sandbox.connect(on_resume="reboot", request_timeout=PATIENCE)
    assert sandbox.is_running()
    assert prints(sandbox, "echo $(cat kept) $OWN $E2B_SANDBOX_ID") == f"kept value {sandbox.sandbox_id}"
    assert sandbox.commands.list() == []


def test_a_command_resumes_a_sandbox_with_auto_resume(sdk):
    sandbox = sdk.Sandbox.create(lifecycle={"on_timeout": "pause", "auto_resume": True}, request_timeout=PATIENCE)
    sandbox.files.write("kept", "kept")
    sandbox.set_timeout(1)
    until(lambda: sandbox.get_info().state == PAUSED)
    assert prints(sandbox, "cat kept", timeout=PATIENCE) == "kept"
    sandbox.kill()


def test_kill(sdk):
    key = str(uuid.uuid4())
    sandbox = sdk.Sandbox.create(idempotency_key=key, request_timeout=PATIENCE)
    assert sdk.Sandbox.create(idempotency_key=key).sandbox_id == sandbox.sandbox_id
    assert [sdk.Sandbox.kill(sandbox.sandbox_id), sandbox.kill()] == [True, False]
    with pytest.raises(SandboxNotFoundException):
        sdk.Sandbox.connect(sandbox.sandbox_id)
    until(lambda: not sandbox.is_running())
    with pytest.raises(e2b.SandboxNotRunningException):
        sandbox.commands.run("true")
