"""Templates, against a class of `kubectl sandbox init --e2b --snapshots --full-root`. STRANGERS_KEY is of another."""

import os

import e2b
import pytest
from support import PATIENCE

SDK = e2b
DOCKERFILE = """
FROM e2bdev/base
ARG NAME=world
WORKDIR /opt/app
COPY greet.sh data/ ./
RUN sh greet.sh $NAME >greeting
CMD echo started >/tmp/started; sleep 600
"""


def test_a_dockerfile_is_built_and_its_sandboxes_pause(sdk, tmp_path):
    (tmp_path / "greet.sh").write_text("echo hello $1")
    (tmp_path / "data").mkdir()
    (tmp_path / "data/large").write_bytes(os.urandom(8 << 20))
    name = f"task__{sdk.is_async}"
    log = []
    template = e2b.Template(file_context_path=tmp_path).from_dockerfile(DOCKERFILE)

    info = sdk.Template.build(template, name, memory_mb=640, on_build_logs=lambda entry: log.append(entry.message))

    assert any("RUN sh greet.sh" in line for line in log)
    assert sdk.Template.exists(name)
    assert [(tag.tag, tag.build_id) for tag in sdk.Template.get_tags(name)] == [("default", info.build_id)]
    sandbox = sdk.Sandbox.create(name, request_timeout=15)  # less than the SDK's ready command, sleep 20
    check = "until [ -e /tmp/started ]; do sleep 0.05; done; rm /tmp/started; id -un; cat greeting; wc -c <large"
    expected = f"user\nhello world\n{8 << 20}\n"
    assert sandbox.get_info().memory_mb == 640
    assert sandbox.commands.run(check).stdout == expected
    sandbox.pause()
    sandbox.connect(request_timeout=PATIENCE)
    assert sandbox.commands.run(check).stdout == expected
    sandbox.kill()

    stranger = {"api_key": os.environ["STRANGERS_KEY"]}
    assert not sdk.Template.exists(name, **stranger)
    with pytest.raises(e2b.BuildException, match="not found"):
        sdk.Template.get_build_status(info, **stranger)
    assert sdk.Template.delete(name)
    assert not sdk.Template.exists(name)


def test_a_failed_build_names_its_step_and_can_be_deleted(sdk):
    with pytest.raises(e2b.BuildException, match=r"step 1 \(RUN exit 3\) has failed"):
        sdk.Template.build(e2b.Template().from_base_image().run_cmd("exit 3"), "failing")
    assert not sdk.Template.exists("failing")
    assert sdk.Template.delete("failing")


def test_sandboxes_and_their_forks_are_listed_under_their_own_template(sdk):
    name = f"Listed_{sdk.is_async}"
    metadata = {"test": name}

    def listed(template):
        pages = sdk.Sandbox.list(e2b.SandboxQuery(template=template, metadata=metadata))
        return {info.sandbox_id for info in pages.next_items()}

    def create(template):
        return sdk.Sandbox.create(template, metadata=metadata, request_timeout=PATIENCE)

    def with_a_fork(sandbox):
        return {each.sandbox_id for each in (sandbox, *sandbox.fork(request_timeout=PATIENCE))}

    build = sdk.Template.build(e2b.Template().from_base_image().run_cmd("true"), name)
    plain = with_a_fork(create("base"))
    own = with_a_fork(create(name))
    pinned = {create(f"{name}:{build.build_id}").sandbox_id}

    assert listed("base") == plain
    assert listed(name) == own | pinned
    assert listed(f"{name}:{build.build_id}") == pinned
    assert {sdk.Sandbox.get_info(each).template_id for each in own} == {build.template_id}
    assert sdk.Template.delete(name)
    assert listed(name) == own
    for each in plain | own | pinned:
        sdk.Sandbox.kill(each)


def test_whatever_a_create_accepts_exists_and_is_listed():
    source = e2b.Sandbox.create(memory_mb=768, request_timeout=PATIENCE)
    snapshots = [source.create_snapshot(name=name).snapshot_id for name in ("snap-1", "base", "tagged:v1", None)]
    source.kill()
    unnamed = snapshots[-1].split(":")[0]
    pages = e2b.Template.list(limit=2)
    listed = {}
    while pages.has_next:
        listed.update({name: template for template in pages.next_items() for name in template.names})

    for name in ("base", "code-interpreter-v1", "shell", "snap-1", "base:default", "tagged:v1", unnamed):
        assert e2b.Template.exists(name), name
        with e2b.Sandbox.create(name, request_timeout=PATIENCE) as sandbox:
            info = sandbox.get_info()
        assert (info.cpu_count, info.memory_mb) == (listed[name].cpu_count, listed[name].memory_mb), name
    assert not any(e2b.Template.exists(name) for name in ("missing", "shell:v1", "tagged:v2"))
    assert not e2b.Template.exists("snap-1", api_key=os.environ["STRANGERS_KEY"])
