"""Snapshots and forks, against a class of `kubectl sandbox init --e2b --snapshots`.

STRANGERS_KEY is of another runtime with such a class.
"""

import os
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

import e2b
import pytest
from support import PATIENCE

SDK = e2b


@pytest.fixture(scope="module")
def source(sdk: Any) -> Iterator[Any]:
    created = sdk.Sandbox.create(envs={"OWN": "value"}, metadata={"suite": "snapshots"}, request_timeout=PATIENCE)
    yield created
    created.kill()


def prints(sandbox: Any, command: str) -> str:
    return sandbox.commands.run(command).stdout.strip()


def test_a_snapshot_is_listed_used_and_deleted(sdk: Any, source: Any) -> None:
    source.files.write("state", "before")
    unnamed = source.create_snapshot(request_timeout=PATIENCE)
    named = source.create_snapshot("task__1:v2", mode="filesystem", request_timeout=PATIENCE)
    source.files.write("state", "after")
    assert (unnamed.names, named.names) == ([], ["task__1:v2"])

    pages = source.list_snapshots(limit=1)
    assert [pages.next_items(), pages.next_items()] == [[named], [unnamed]]
    assert not pages.has_next

    for snapshot in (unnamed, named):
        copy = sdk.Sandbox.create(snapshot.snapshot_id, request_timeout=PATIENCE)
        assert sdk.Sandbox.delete_snapshot(snapshot.snapshot_id)
        assert copy.files.read("state") == "before"
        copy.kill()
        assert not sdk.Sandbox.delete_snapshot(snapshot.snapshot_id)
    assert sdk.Sandbox.list_snapshots().next_items() == []


def test_a_pause_keeps_every_file(source: Any) -> None:
    prints(source, "echo kept | tee ~/paused /workspace/paused /tmp/paused")
    source.pause(request_timeout=PATIENCE)
    assert source.get_info().state == "paused"
    source.connect(request_timeout=PATIENCE)
    assert prints(source, "echo $(cat ~/paused /workspace/paused /tmp/paused) $OWN") == "kept kept kept value"


def test_another_runtime_cannot_list_use_or_delete_a_snapshot(sdk: Any, source: Any) -> None:
    stranger = os.environ["STRANGERS_KEY"]
    snapshot_id = source.create_snapshot(request_timeout=PATIENCE).snapshot_id

    assert sdk.Sandbox.list_snapshots(api_key=stranger).next_items() == []
    with pytest.raises(e2b.SandboxException, match="was not found"):
        sdk.Sandbox.create(snapshot_id, api_key=stranger)
    assert not sdk.Sandbox.delete_snapshot(snapshot_id, api_key=stranger)

    assert sdk.Sandbox.delete_snapshot(snapshot_id)


def test_forks_have_the_files_and_settings_of_their_source_and_diverge(sdk: Any, source: Any) -> None:
    source.files.write("state", "shared")

    forks = source.fork(timeout=3600, count=2, request_timeout=PATIENCE)

    assert [type(fork) for fork in forks] == [e2b.AsyncSandbox if sdk.is_async else e2b.Sandbox] * 2
    if sdk.is_async:
        forks = [source.wrap(fork) for fork in forks]
    for fork in forks:
        prints(fork, 'echo " $E2B_SANDBOX_ID" >> state')
    for fork in forks:
        assert prints(fork, "echo $(cat state) $OWN") == f"shared {fork.sandbox_id} value"
        info = fork.get_info()
        assert info.metadata == {"suite": "snapshots"}
        assert abs(info.end_at - datetime.now(UTC) - timedelta(hours=1)) < timedelta(seconds=PATIENCE)
        fork.kill()
    assert source.files.read("state") == "shared"
    assert source.list_snapshots().next_items() == []


def test_a_snapshot_with_memory_is_refused(source: Any) -> None:
    with pytest.raises(e2b.SandboxException, match="cannot keep memory"):
        source.create_snapshot(mode="full")
