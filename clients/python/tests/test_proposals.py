"""What propose and wait_for_decision send and return, against a scripted server."""

import unittest

from omnia_sandboxes import NotReady, Sandbox, SandboxError

from .test_create import ok, refusal
from .test_snapshots import Case

STARTED = ok(version="shop-2", phase="Running", message="running")


def proposal(name, state, **fields):
    status = {"series": "shop-1", "state": state, "expiresAt": "2026-01-02T03:00:00Z", **fields}
    return ok(version=name, phase="Completed", changed=2, proposal=status)


class Proposals(Case):
    def test_propose_follows_its_version_until_that_has_ended(self):
        self.script(propose=[refusal(503, "NotReady"), STARTED], outcome=[STARTED, proposal("shop-2", "Pending")])
        made = self.source.propose(include_declined=True)
        self.assertEqual((made.id, made.name, made.state, made.changed), ("shop-1", "shop-2", "Pending", 2))
        self.assertEqual(self.bodies("propose"), [{"includeDeclined": True}] * 2)
        self.assertEqual(self.bodies("outcome"), [{"version": "shop-2"}] * 2)

    def test_without_changes_there_is_no_proposal(self):
        self.script(propose=[STARTED], outcome=[ok(version="shop-2", phase="Completed")])
        self.assertIsNone(self.source.propose())

    def test_a_failure_has_the_reason_of_the_version(self):
        self.script(propose=[STARTED], outcome=[ok(phase="Failed", reason="VolumeFull", message="no space")])
        with self.assertRaisesRegex(SandboxError, "no space") as caught:
            self.source.propose()
        self.assertEqual(caught.exception.reason, "VolumeFull")

    def test_the_wait_outlasts_a_successor_and_an_outage(self):
        decided = proposal("shop-2", "PartlyApproved", decidedBy="ann", reason="no notes", leftOut=["notes"])
        self.script(outcome=[proposal("shop-1", "Pending"), refusal(503, "NotReady"), STARTED, decided])
        got = Sandbox.wait_for_decision("agent", "shop-1", client=self.client)
        self.assertEqual((got.state, got.decided_by), ("PartlyApproved", "ann"))
        self.assertEqual((got.reason, got.left_out), ("no notes", ("notes",)))

    def test_the_wait_ends_at_its_timeout(self):
        self.script(outcome=[proposal("shop-1", "Pending")] * 20)
        with self.assertRaisesRegex(NotReady, "the decision is not ready after 0.3 seconds"):
            Sandbox.wait_for_decision("agent", "shop-1", timeout=0.3, client=self.client)

    def test_the_none_of_an_empty_proposal_is_refused(self):
        with self.assertRaisesRegex(SandboxError, "proposal is None: give a Proposal"):
            Sandbox.wait_for_decision("agent", None, client=self.client)


if __name__ == "__main__":
    unittest.main()
