"""The calls that Harbor's agents and verifiers make."""

import asyncio
import stat
import uuid

import harbor
import pytest
from harbor.models.task.config import EnvironmentConfig
from harbor.models.trial.paths import TrialPaths
from harbor.models.trial.result import ExceptionInfo, StepResult, TrialResult
from harbor.trial.errors import AgentTimeoutError
from omnia_sandboxes import Sandbox, SandboxError
from omnia_sandboxes.harbor import OmniaEnvironment, RuntimeRequestError
from omnia_sandboxes.harbor._commands import _start_error
from omnia_sandboxes.harbor._faults import Faults, of_trial
from support import IMAGE, PATIENCE_SECONDS, RUNTIME, sandboxes


@pytest.fixture(scope="module")
def wait():
    with asyncio.Runner() as runner:
        yield lambda call: runner.run(asyncio.wait_for(call, PATIENCE_SECONDS))


@pytest.fixture(scope="module")
def environment(wait, tmp_path_factory):
    folder = tmp_path_factory.mktemp("environment")
    (folder / "Dockerfile").write_text('FROM a\nENTRYPOINT ["bash", "-c", "echo $LEVEL $* >/tmp/entered", "-"]')
    config = EnvironmentConfig(docker_image=IMAGE, cpus=1.5, memory_mb=300, storage_mb=1500, env={"LEVEL": "task"})
    environment = OmniaEnvironment(folder, "calls", "calls__env", TrialPaths(folder / "trial"), config)
    wait(environment.start(force_build=False))
    yield environment
    wait(environment.stop(delete=True))
    assert sandboxes(task="calls") == []


@pytest.fixture
def sh(wait, environment):
    def run(command, **options):
        result = wait(environment.exec(command, **options))
        assert result.return_code == 0, result.stdout
        return result.stdout.strip()

    return run


def test_the_sandbox_has_the_image_and_size_of_the_task(environment):
    (info,) = sandboxes(task="calls")
    assert (info.image, info.cpu, info.memory, info.disk) == (IMAGE, 1.5, 300, 1500)


def test_the_entrypoint_runs_with_the_variables_of_the_task(sh):
    assert sh("until [ -s /tmp/entered ]; do sleep 0.1; done; cat /tmp/entered") == "task sh -c sleep infinity"


@pytest.mark.parametrize(("version", "expected"), [("0.30.0", "task"), ("0.31.0", "host"), ("1.0.0rc1", "host")])
def test_a_compose_file_gets_the_value_that_this_harbor_prefers(monkeypatch, tmp_path, version, expected):
    monkeypatch.setattr(harbor, "__version__", version)
    monkeypatch.setenv("BOTH", "host")
    (tmp_path / "docker-compose.yaml").write_text("services: {main: {environment: [SEEN=$BOTH $OWN]}}")
    config = EnvironmentConfig(docker_image=IMAGE, env={"BOTH": "task", "OWN": "own"})

    environment = OmniaEnvironment(tmp_path, "filled", "filled__env", TrialPaths(tmp_path / "trial"), config)

    assert dict(environment._containers["main"].env) == {"SEEN": f"{expected} own", "BOTH": "task", "OWN": "own"}


def test_a_command_gives_both_streams_in_order_and_its_exit_code(wait, environment):
    result = wait(environment.exec("cat; echo no >&2; hello >/dev/null && echo $PWD; exit 3"))
    assert (result.stdout, result.return_code) == ("no\n/app\n", 3)
    assert "syntax error" in wait(environment.exec("fi")).stdout


def test_a_missing_working_folder_is_an_exit_code(wait, environment):
    result = wait(environment.exec("true", cwd="/removed"))
    assert result.return_code == 126
    assert "/removed" in result.stdout


def test_a_start_that_the_tool_server_fails_by_itself_is_a_fault():
    with pytest.raises(RuntimeRequestError, match="too many open files"), Faults().watching():
        raise _start_error({"code": "internal", "message": "too many open files"})


def test_exceeding_the_memory_limit_of_the_task_is_an_exit_code(wait, environment):
    assert wait(environment.exec("tail /dev/zero")).return_code == 137


def test_a_call_overrides_folder_variables_and_user(sh, environment):
    with environment.with_default_user("agent"):
        printed = sh("echo $PWD $LEVEL $(whoami) $HOME", cwd="/etc", env={"LEVEL": "call"})
        assert printed == "/etc call agent /home/agent"
        assert sh("whoami", user=0) == "root"
        assert sh("id --group --name", user="agent:staff") == "staff"


def test_long_commands_and_output_arrive_whole(sh):
    assert sh("echo " + "x" * 500_000) == "x" * 500_000
    assert sh("yes | head -c 12000000") == ("y\n" * 6_000_000).strip()


def test_output_is_streamed_to_a_callback(wait, environment):
    heard = {"stdout": "", "stderr": ""}

    async def listen(text, stream):
        heard[stream] += text

    async def run():
        with environment.scoped_output_callback(listen):
            await environment.exec("echo out; echo err >&2")

    wait(run())
    assert heard == {"stdout": "out\nerr\n", "stderr": ""}


def test_errors_of_the_task_leave_the_sandbox_usable(wait, environment, sh, tmp_path):
    with pytest.raises(RuntimeError, match="timed out after 1 seconds"):
        sh("sleep infinity", timeout_sec=1)
    with pytest.raises(FileNotFoundError):
        wait(environment.download_file("/missing", tmp_path / "missing"))
    with pytest.raises(Exception, match="nobody-here"):
        sh("true", user="nobody-here")
    sh("mkdir /huge && truncate --size=5G /huge/sparse")
    with pytest.raises(SandboxError, match="the folder has more than"):
        wait(environment.download_dir("/huge", tmp_path))
    assert sh("echo usable") == "usable"


def test_a_cancelled_command_runs_on_for_the_verifier(wait, environment, sh):
    async def cancel():
        agent = asyncio.create_task(environment.exec("echo $$ >/tmp/server; sleep infinity"))
        await environment.exec("until [ -s /tmp/server ]; do sleep 0.1; done")
        agent.cancel()
        await asyncio.wait([agent])

    wait(cancel())
    sh("kill $(cat /tmp/server)")


def test_folders_keep_their_modes_and_belong_to_root(wait, environment, sh, tmp_path):
    source = tmp_path / "source"
    (source / "private").mkdir(parents=True)
    (source / "shared").mkdir()
    (source / "link").symlink_to("run.sh")
    for name in ("run.sh", "private/key", "shared/notes"):
        (source / name).write_text(name)
    modes = {"private": 0o700, "private/key": 0o600, "run.sh": 0o755, "shared": 0o777, "shared/notes": 0o666}
    for name, mode in modes.items():
        (source / name).chmod(mode)

    with environment.with_default_user("agent"):
        wait(environment.upload_dir(source, "/new/folder"))
        wait(environment.download_dir("/new/folder", tmp_path / "back"))

    listed = sh(f"stat --format='%n %a %U:%G' {' '.join(modes)}", cwd="/new/folder")
    assert listed.splitlines() == [f"{name} {mode:o} root:root" for name, mode in modes.items()]
    assert (tmp_path / "back/link").readlink().name == "run.sh"
    for name in ("run.sh", "private/key"):
        assert (tmp_path / "back" / name).read_text() == name
        assert stat.S_IMODE((tmp_path / "back" / name).stat().st_mode) == modes[name]


def test_a_file_is_copied_into_a_folder_or_to_a_new_name(wait, environment, sh, tmp_path):
    (tmp_path / "note").write_text("text")
    (tmp_path / "back").mkdir()

    for target in ("/srv", "/srv/new/", "/srv/other/name"):
        wait(environment.upload_file(tmp_path / "note", target))
    wait(environment.download_file("/srv/other/name", tmp_path / "back"))

    assert sh("cat /srv/note /srv/new/note") == "texttext"
    assert (tmp_path / "back/name").read_text() == "text"


def test_a_download_can_be_filtered(wait, environment, sh, tmp_path):
    sh("mkdir /filtered && touch /filtered/{a.txt,b.log}")
    wait(environment.download_dir_filtered(source_dir="/filtered", target_dir=tmp_path, exclude=["*.log"]))
    assert [path.name for path in tmp_path.iterdir()] == ["a.txt"]


def test_stop_makes_a_loss_that_a_timeout_has_hidden_the_error_of_the_trial(wait, tmp_path):
    lost = OmniaEnvironment(tmp_path, "lost", "lost__env", TrialPaths(tmp_path), EnvironmentConfig(docker_image=IMAGE))
    lost.context_id = uuid.uuid4()
    faults = of_trial(lost.context_id)
    timeout = ExceptionInfo.from_exception(AgentTimeoutError())
    steps = [StepResult(step_name="one", exception_info=timeout), StepResult(step_name="two")]
    result = TrialResult.model_construct(step_results=steps)
    faults.get_result = lambda: result
    wait(lost.start(force_build=False))
    with pytest.raises(TimeoutError):
        wait(asyncio.wait_for(lost.exec("sleep infinity"), 0.1))
    (info,) = sandboxes(task="lost")
    Sandbox.connect(RUNTIME, info.session).kill(now=True)

    with pytest.raises(RuntimeRequestError):
        wait(lost.stop(delete=True))

    assert [error.exception_type for error in result.recorded_exceptions()] == ["RuntimeRequestError"] * 3
