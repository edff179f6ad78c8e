"""What a person registers is that person's claim."""

import pytest

from integrations.ci_gates.actions.check_gate import check_gate
from releases.actions.add_quarantine import add_quarantine
from releases.actions.reject import reject
from releases.errors import SelfApproval
from tests.releases.team import Team
from tests.support.cached_fixtures import cached_fixture

APPROVAL_FREE = {
    "standard": {"largest_jump": "patch"},
    "rollback": {"approvals": []},
    "emergency": {"approvals": []},
}
EMERGENCY = {"kind": "emergency", "incident": "INC-1", "reason": "An outage."}


@cached_fixture
def team():
    team = Team(**APPROVAL_FREE)
    team.running = team.build("ann")
    team.first = team.ship(team.request(team.running))
    return team


def needs_approval(request, reason):
    return request.state == "awaiting_approval" and reason in " ".join(request.notices)


@pytest.mark.reasons("registrar")
def test_the_registrar_of_a_version_cannot_approve_and_is_named(team):
    version = team.build("cai", artifact="worker", by=team.ben)
    request = team.request(team.build("ann"), version)
    with pytest.raises(SelfApproval, match=f"registered the container image {version}"):
        team.approve(request, team.ben)
    expected = (
        f"{team.ben.display_name} registered {version} (commit {version.commit[:12]}) manually"
    )
    assert expected in team.read(request, team.ann)

    team.ship(request)
    later = team.request(team.build("ann", artifact="web"), version)
    assert later.risks == []
    assert team.approve(later, team.ben) == "queued"


@pytest.mark.parametrize("fields", [{}, EMERGENCY], ids=["standard", "emergency"])
@pytest.mark.parametrize("claim", ["nothing", "version", "label", "report"])
def test_only_what_comes_from_ci_needs_no_approval(team, claim, fields):
    source = {"digest": team.running.digest} if claim == "label" else {}
    version = team.build(
        "cai", by=team.ben if claim in {"version", "label"} else None, report=None, **source
    )
    team.upload(version, by=team.ben if claim == "report" else None)
    request = team.request(version, **fields)
    if claim == "nothing":
        assert request.state == "queued"
    else:
        assert needs_approval(
            request, "confirmed CI" if claim == "report" else "registered manually"
        )


@pytest.mark.reasons("claimed_history")
def test_a_rollback_to_an_approved_claim_needs_no_approval(team):
    approved = team.ship(team.request(team.build("cai", by=team.ben)))
    team.ship(team.request(team.build("cai")))
    assert team.roll_back(approved, by=team.ben).state == "queued"


@pytest.mark.parametrize("refusal", ["rejected", "quarantined"])
@pytest.mark.parametrize("build", ["rebuild", "descendant"])
def test_a_refused_commit_needs_an_approval_once(team, refusal, build):
    refused = team.build("ben")
    if refusal == "rejected":
        request = team.request(refused, team.build("ben", artifact="worker"))
        reject(
            request.number, statement_digest=request.statement.digest, comment="No.", by=team.ann
        )
    else:
        add_quarantine(refused, reason="It corrupts data.", by=team.ann)
    same = {"commit": refused.commit, "authors": refused.authors}
    request = team.request(team.build(**same) if build == "rebuild" else team.build("ben"))
    assert needs_approval(request, f"commit {refused.commit[:8]}, which was {refusal}")
    assert len([risk for risk in request.risks if refusal in risk["message"]]) == 1
    team.ship(request)
    assert team.request(team.build("ben")).state == "queued"


def test_a_rollback_from_a_quarantined_rebuild_keeps_its_path(team):
    rebuild = team.build(commit=team.running.commit, authors=team.running.authors)
    team.ship(team.request(rebuild))
    add_quarantine(rebuild, reason="Its base image is broken.", by=team.ann)
    assert team.roll_back(team.first, by=team.ben).state == "queued"


@pytest.mark.parametrize("was_seen", [True, False])
def test_a_ci_gate_matches_a_claimed_commit_only_if_approvers_saw_it(db, was_seen):
    team = Team(protected=was_seen, **APPROVAL_FREE)
    team.ship(team.request(team.build("ann"), team.build("ann", artifact="docs")))
    claim = team.build("cai", artifact="docs", by=team.ben)
    assert team.ship(team.request(claim)).approvals.exists() == was_seen
    team.protect()
    assert team.request(team.build("ann"), claim).state == "queued"
    result = check_gate(team.production, run="1", commit=claim.commit, by=team.ci)
    assert result.decision == ("approved" if was_seen else "rejected")


def test_the_registrar_of_a_new_label_cannot_approve_a_rollback_to_it(db):
    team = Team()
    first = team.build("ann")
    for version in (first, team.build("ann")):
        team.ship(team.request(version))
    label = team.build("cai", digest=first.digest, commit=first.commit, by=team.ben)
    rollback = team.request(label, kind="rollback", reason="Errors.")
    with pytest.raises(SelfApproval, match="registered"):
        team.approve(rollback, team.ben)
    assert team.approve(rollback, team.ann) == "queued"


def test_an_author_cannot_bring_back_their_reverted_commit_alone(db):
    team = Team(separation_of_duties={})
    reverted = team.build("ben")
    team.ship(team.request(team.build("ben")))
    with pytest.raises(SelfApproval, match=reverted.commit[:8]):
        team.approve(team.request(reverted), team.ben)


def test_every_commit_of_a_rejected_change_counts(team):
    skipped = team.build("ben")
    request = team.request(team.build("ben"), team.build("ben", artifact="worker"))
    reject(request.number, statement_digest=request.statement.digest, comment="No.", by=team.ann)
    amended = team.build("ben", authors_since=skipped.commit)
    assert needs_approval(team.request(amended), f"{skipped.commit[:8]}, which was rejected")
