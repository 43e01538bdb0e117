"""What snapshots and forks send, and what they leave behind when they fail, against a scripted server."""

import asyncio
import json
import threading
import unittest
from datetime import UTC, datetime
from unittest import mock

from omnia_sandboxes import (
    AsyncSandbox,
    Client,
    Ended,
    Limit,
    Lost,
    Sandbox,
    SandboxError,
    Snapshot,
    SnapshotFailed,
    SnapshotNotFound,
)

from .test_create import END, HANG, HANG_UP, NO_ROUTE, START, Scripted, Server, events, ok, refusal

ITEM = {
    "id": "snap-1",
    "phase": "Ready",
    "origin": {"sessionID": "source"},
    "image": "debian",
    "bytes": 3 << 20,
    "createdAt": "2026-01-02T03:00:00.000000Z",
}
INFO = {"handle": "a/b", "sessionID": "source", "claimName": "c", "state": "Running", "createdAt": ITEM["createdAt"]}
CONFIRMED = ok(token="t", settings={"snapshot": "snap-1"})
DEFAULTS = {
    "snapshot": ok(**ITEM),
    "info": ok(**INFO),
    "acquire": CONFIRMED,
    "delete-snapshot": ok(deleted=True),
    "health": (204, b"", {"Omnia-Boot-Id": "first"}),
    "process.Process": events(START, END),
}


def snapshot(**fields):
    return ok(**{**ITEM, **fields})


class ByAction(Scripted):
    """Each action has its own answers, because the requests of forks arrive in any order."""

    def answer_for(self, body):
        action = self.path.removeprefix("/api").split("?")[0].split("/")[1]
        with self.server.lock:
            self.server.requests.append((action, self.path, body))
            scripted = self.server.answers.get(action)
            return scripted.pop(0) if scripted else DEFAULTS.get(action, ok(result={}))


class Case(unittest.TestCase):
    def setUp(self):
        self.server = Server(("127.0.0.1", 0), ByAction)
        self.server.lock = threading.Lock()
        self.script()
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        for module in ("_snapshots", "_acquire"):
            patch = mock.patch(f"omnia_sandboxes.{module}.IN_FLIGHT_SECONDS", 0)
            patch.start()
            self.addCleanup(patch.stop)
        self.client = Client(f"http://127.0.0.1:{self.server.server_port}", token="secret", namespace="team")
        self.source = self.create(session="source", sandbox="a", instance="b")
        self.script()

    def create(self, **options):
        return Sandbox.create("agent", client=self.client, **options)

    def script(self, **answers):
        self.server.answers = answers
        self.server.requests = []
        self.server.hanging = threading.Event()

    def actions(self):
        return [action for action, _, _ in self.server.requests]

    def paths(self, wanted):
        return [path.split("/team/")[1] for action, path, _ in self.server.requests if action == wanted]

    def bodies(self, wanted):
        return [json.loads(body) for action, _, body in self.server.requests if action == wanted]

    def cancel(self, call):
        """Cancels a call of the source once one of its requests hangs."""

        async def main():
            task = asyncio.create_task(call(AsyncSandbox(self.source)))
            await asyncio.to_thread(self.server.hanging.wait)
            task.cancel()
            await task

        self.assertRaises(asyncio.CancelledError, asyncio.run, main())


class Snapshots(Case):
    def test_a_wrong_argument_is_named_before_any_request(self):
        def delete(snapshot):
            Sandbox.delete_snapshot("agent", snapshot, client=self.client)

        for call, option, values in [
            (self.source.snapshot, "name", ["", "a b", "snap-" + "a" * 20, "-a", "a\n", "a" * 129, 1]),
            (self.source.snapshot, "keep", ["yes"]),
            (self.source.snapshot, "on_progress", ["print"]),
            (self.source.fork, "count", [0, 101, 1.5, "2", True, None]),
            (self.source.fork, "fail_on_loss", ["yes"]),
            (self.source.fork, "on_progress", ["print"]),
            (self.create, "snapshot", ["", "a/b", 1]),
            (delete, "snapshot", ["", None]),
        ]:
            for value in values:
                with self.subTest(option=option, value=value):
                    self.assertRaisesRegex(SandboxError, f"^{option} is .*: give", call, **{option: value})
        self.assertEqual(self.actions(), [])

    def test_it_repeats_one_request_and_reports_the_progress(self):
        heard = []
        running = snapshot(phase="Running", reason="Archiving", bytes=1 << 19)
        self.script(snapshot=[HANG_UP, refusal(409, "NotBound", "restoring"), running, snapshot(name="base")])
        taken = self.source.snapshot("base", keep=True, on_progress=heard.append)
        created = datetime(2026, 1, 2, 3, tzinfo=UTC)
        self.assertEqual(taken, Snapshot("snap-1", "base", 3 << 20, "source", "debian", created, None))
        self.assertEqual(heard[1:], ["restoring", "Archiving: 0.5 MiB stored"])
        bodies = self.bodies("snapshot")
        self.assertEqual(bodies, [{**bodies[0], "name": "base", "keep": True}] * 4)
        self.source.snapshot()
        self.assertNotEqual(self.bodies("snapshot")[-1]["requestID"], bodies[0]["requestID"])

    def test_paths_that_were_left_out_are_a_warning(self):
        self.script(snapshot=[snapshot(message="not saved: /dev/shm")])
        with self.assertWarnsRegex(UserWarning, "not saved: /dev/shm"):
            self.source.snapshot()

    def test_a_failed_snapshot_raises_its_reason_and_is_deleted(self):
        self.script(snapshot=[snapshot(phase="Failed", reason="Interrupted", message="the store went away")])
        with self.assertRaisesRegex(SnapshotFailed, "the store went away") as raised:
            self.source.snapshot()
        self.assertEqual(raised.exception.reason, "Interrupted")
        self.assertEqual(self.actions(), ["snapshot", "delete-snapshot"])

    def test_a_refusal_is_final(self):
        for answer, reason in [(NO_ROUTE, "Unsupported"), (refusal(403, "MaxSnapshots"), "MaxSnapshots")]:
            for call in (self.source.snapshot, self.source.fork):
                self.script(snapshot=[answer])
                with self.assertRaises(SandboxError) as raised:
                    call()
                self.assertEqual((raised.exception.reason, self.actions()), (reason, ["snapshot"]))

    def test_a_cancelled_snapshot_is_deleted_even_if_no_answer_has_arrived(self):
        self.script(snapshot=[HANG, snapshot(phase="Running", name="base")])
        self.cancel(lambda sandbox: sandbox.snapshot("base"))
        first, second = self.bodies("snapshot")
        self.assertEqual(second, {"requestID": first["requestID"], "waitSeconds": 0})
        self.assertEqual(self.bodies("delete-snapshot"), [{"snapshot": "snap-1"}] * 2)

    def test_a_cancelled_snapshot_stays_if_it_has_already_taken_over_its_name(self):
        self.script(snapshot=[HANG, snapshot(name="base")])
        self.cancel(lambda sandbox: sandbox.snapshot("base"))
        self.assertEqual(self.actions(), ["snapshot", "snapshot"])

    def test_a_cancelled_snapshot_stays_if_it_may_have_taken_over_its_name(self):
        self.script(snapshot=[snapshot(name="base", phase="Running"), HANG, refusal(410, "SandboxEnded", "ended")])
        self.cancel(lambda sandbox: sandbox.snapshot("base"))
        self.assertEqual(self.actions(), ["snapshot"] * 3)

    def test_with_fail_on_loss_no_snapshot_is_taken_after_a_restart(self):
        sandbox = self.create(fail_on_loss=True)
        self.script(health=[(410, b"", {})])
        self.assertRaises(Lost, sandbox.snapshot, "base")
        self.assertEqual(self.actions(), ["health"])

    def test_list_reads_all_pages_and_delete_takes_the_id_of_a_snapshot(self):
        second = {**ITEM, "id": "snap-2", "name": "base", "expiresAt": "2026-01-09T03:00:00Z"}
        self.script(snapshots=[ok(items=[ITEM], **{"continue": "next"}), ok(items=[second])])
        listed = Sandbox.list_snapshots("agent", client=self.client)
        self.assertEqual([(item.id, item.name) for item in listed], [("snap-1", None), ("snap-2", "base")])
        self.assertEqual(listed[1].expires_at.day, 9)
        self.assertEqual(self.bodies("snapshots"), [{}, {"continue": "next"}])
        self.assertTrue(Sandbox.delete_snapshot("agent", listed[1], client=self.client))
        self.assertEqual(self.bodies("delete-snapshot"), [{"snapshot": "snap-2"}])
        self.assertEqual(self.paths("snapshots") + self.paths("delete-snapshot"), ["agent"] * 3)

    def test_create_never_returns_a_sandbox_without_the_snapshot(self):
        for answer in (ok(), ok(settings={"snapshot": "other"})):
            self.script(acquire=[answer])
            with self.assertRaisesRegex(SandboxError, "did not confirm snapshot") as raised:
                self.create(snapshot="base")
            self.assertEqual((raised.exception.reason, self.actions()), ("Unsupported", ["acquire", "end"]))
        self.script(acquire=[refusal(404, "SnapshotNotFound")])
        self.assertRaises(SnapshotNotFound, self.create, snapshot="base")

    def test_later_acquires_do_not_name_the_snapshot_but_check_it(self):
        for sandbox in (self.create(snapshot="snap-1"), *self.source.fork()):
            self.assertTrue(sandbox.mcp_url.endswith("mustExist=true"))
            self.script()
            sandbox.commands.run("true")
            self.assertEqual(self.bodies("acquire"), [{"issueToken": True}])
            self.script(acquire=[ok()])
            self.assertRaisesRegex(Ended, "no longer has the snapshot", sandbox.call, "tool")

    def test_a_snapshot_checks_the_settings_without_resuming_the_sandbox(self):
        sandbox = self.create(snapshot="snap-1")
        self.script(info=[ok(settings={"snapshot": "snap-1"})])
        sandbox.snapshot()
        self.assertEqual(self.actions(), ["info", "snapshot"])
        self.assertRaisesRegex(Ended, "no longer has the snapshot", sandbox.snapshot)


class Suspensions(Case):
    def test_suspend_returns_only_when_the_snapshot_has_ended(self):
        self.script(suspend=[ok(suspending=True), ok(suspending=True), ok()])
        self.source.suspend()
        self.assertEqual(self.actions(), ["suspend"] * 3)
        self.script(suspend=[ok(suspending=True), refusal(422, "SuspensionFailed", "too large")])
        self.assertRaisesRegex(SnapshotFailed, "too large", self.source.suspend)


class Forks(Case):
    def test_forks_share_one_snapshot_which_is_then_deleted(self):
        heard = []
        self.script(acquire=[refusal(503, "NotReady", "Restoring")])
        forks = self.source.fork(3, on_progress=heard.append)
        self.assertEqual(self.actions(), ["snapshot", "info", *["acquire"] * 4, "delete-snapshot"])
        self.assertEqual(self.bodies("snapshot")[0]["ttlSeconds"], 3600)
        expected = {"settings": {"snapshot": "snap-1"}, "fork": True, "waitSeconds": 2}
        self.assertEqual(self.bodies("acquire")[0], expected)
        self.assertEqual(len({fork.session for fork in forks}), 3)
        self.assertEqual(set(self.paths("acquire")), {f"agent/{fork.session}/a?instance=b" for fork in forks})
        self.assertRegex("\n".join(heard), r"^fork [123] of 3: Restoring$")

    def test_a_fork_has_the_time_that_its_source_has_left(self):
        times = {"keepUntil": "2026-01-02T03:01:00Z", "endAt": "2026-01-02T04:00:00Z"}
        for info, options, expected in [
            (times, {}, (60, 3600)),
            (times, {"keep_for": 0, "end_after": 5}, (0, 5)),
            ({"keepUntil": "2026-01-02T02:00:00Z"}, {}, (None, None)),
        ]:
            self.script(info=[ok(**INFO, **info)])
            self.source.fork(**options)
            (body,) = self.bodies("acquire")
            self.assertEqual((body.get("keepForSeconds"), body.get("endAfterSeconds")), expected)

    def test_a_fork_inherits_fail_on_loss(self):
        source = self.create(fail_on_loss=True)
        for options, query in [({}, "bootID=first"), ({"fail_on_loss": False}, "")]:
            source.fork(**options)[0].commands.run("true")
            self.assertEqual(self.server.requests[-1][1].partition("?")[2], query)

    def test_if_one_fork_fails_all_are_ended(self):
        self.script(acquire=[CONFIRMED, HANG, refusal(403, "MaxConcurrent")])
        self.assertRaises(Limit, self.source.fork, 3)
        self.assertEqual(sorted(self.paths("end")), sorted(self.paths("acquire") * 2))
        self.assertEqual(self.bodies("delete-snapshot"), [{"snapshot": "snap-1"}])

    def test_a_cancelled_fork_leaves_nothing(self):
        self.script(acquire=[CONFIRMED, HANG])
        self.cancel(lambda sandbox: sandbox.fork(2))
        self.assertEqual(sorted(self.paths("end")), sorted(self.paths("acquire") * 2))
        self.assertEqual(self.bodies("delete-snapshot"), [{"snapshot": "snap-1"}])

    def test_a_callback_that_interrupts_is_not_called_again_and_all_forks_are_ended(self):
        for _ in range(20):  # The forks' callbacks race with the cancellation.
            self.script(acquire=[refusal(503, "NotReady", "Queued")] * 200)
            interrupt = mock.Mock(side_effect=KeyboardInterrupt)
            self.assertRaises(KeyboardInterrupt, self.source.fork, 8, on_progress=interrupt)
            self.assertEqual(interrupt.call_count, 1)
            self.assertEqual(len(self.paths("end")), 2 * 8)
            self.assertEqual(self.bodies("delete-snapshot"), [{"snapshot": "snap-1"}])

    def test_forks_are_returned_even_if_the_snapshot_cannot_be_deleted(self):
        self.script(**{"delete-snapshot": [refusal(403, "Forbidden")]})
        self.assertEqual(len(self.source.fork(2)), 2)
        self.assertEqual(self.paths("end"), [])
