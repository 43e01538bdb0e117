"""Proposes a sandbox's changes to its project, and waits for the decision."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._errors import NotReady, SandboxError, wrong_option
from ._transport.front import Front
from ._transport.wait import Wait

# It is as long as the pod that stores a proposal may run.
PROPOSE_SECONDS = 900
POLL_SECONDS = 2

State = Literal["Pending", "Approved", "PartlyApproved", "Rejected", "Superseded", "Expired"]


@dataclass(frozen=True)
class Proposal:
    """Changes that need a person's approval. The counts are of files, and reason is the reviewer's note.

    id stays the same when a later proposal of the sandbox takes this one's place. name is what a reviewer sees.
    The state Superseded means that the sandbox has taken its changes back, or that the project no longer requires
    approval. left_out has the paths that a partial approval has declined.
    """

    id: str
    name: str
    state: State
    added: int
    changed: int
    removed: int
    conflicts: int
    expires_at: datetime
    decided_by: str | None
    reason: str | None
    left_out: tuple[str, ...]


def _proposal_of(status: Mapping[str, Any]) -> Proposal | None:
    if status["phase"] != "Completed":
        raise SandboxError(f"the changes were not proposed: {status['message']}", status["reason"])
    proposal = status.get("proposal")
    if not proposal:
        return None
    return Proposal(
        id=proposal["series"],
        name=status["version"],
        state=proposal["state"],
        added=status.get("added", 0),
        changed=status.get("changed", 0),
        removed=status.get("removed", 0),
        conflicts=status.get("conflicts", 0),
        expires_at=datetime.fromisoformat(proposal["expiresAt"]),
        decided_by=proposal.get("decidedBy"),
        reason=proposal.get("reason"),
        left_out=tuple(proposal.get("leftOut", ())),
    )


async def _call(front: Front, wait: Wait, action: str, body: Mapping[str, object]) -> Any:
    _, deadline = wait.next_poll(POLL_SECONDS)
    return await front.api(action, body, deadline=deadline)


async def _follow(front: Front, wait: Wait, version: str, *, until_decided: bool) -> Proposal | None:
    async def poll() -> Proposal | None:
        status = await _call(front, wait, "outcome", {"version": version})
        if status["phase"] in ("Waiting", "Running"):
            raise NotReady(status["message"], "NotReady")
        proposal = _proposal_of(status)
        if until_decided and proposal and proposal.state == "Pending":
            raise NotReady(f"proposal {proposal.name} is waiting for approval", "NotReady")
        return proposal

    proposal: Proposal | None = await wait.repeat(poll)
    return proposal


async def propose(front: Front, include_declined: bool, timeout: float) -> Proposal | None:
    if not isinstance(include_declined, bool):
        raise wrong_option("include_declined", include_declined, "True or False")
    wait = Wait("proposal", timeout, None)
    started = await wait.repeat(lambda: _call(front, wait, "propose", {"includeDeclined": include_declined}))
    return await _follow(front, wait, started["version"], until_decided=False)


async def wait_for_decision(front: Front, proposal: str | Proposal, timeout: float) -> Proposal:
    version = proposal.id if isinstance(proposal, Proposal) else proposal
    if not isinstance(version, str) or not version:
        raise wrong_option("proposal", proposal, "a Proposal, or the ID or name of one")
    decided = await _follow(front, Wait("decision", timeout, None), version, until_decided=True)
    if decided is None:
        raise SandboxError(f"{version} is not a proposal: give the ID of one that propose has returned", "NotFound")
    return decided
