import pytest
from django.utils import timezone

from catalog.errors import NotPermitted
from releases.actions.activate_policy import activate_policy
from releases.actions.approve import approve
from releases.actions.comment import add_comment
from releases.errors import StaleStatement
from releases.models import Pin, Review
from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy
from tests import factories
from tests.guarantees.one_person.case import tomorrow
from tests.releases.incidents.team import SMALL_TEAM, get_codes

AFTER_QA = {"verified_in": ["qa"]}


def escalate(team, request, by=None, **fields):
    return team.promote(request, team.production, kind="emergency", by=by or team.ben, **fields)


def require_qa(team, **changes):
    qa = team.add_environment("qa", tier="staging")
    policy = factories.policy("ordered", SMALL_TEAM | {"requires": AFTER_QA} | changes)
    activate_policy(team.production, policy, by=team.admin)
    return qa


def test_emergency_replaces_the_promotion(team):
    promotion = team.submit(ticket="ORD-1", not_before=tomorrow())
    add_comment(promotion.number, text="It drops a table.", kind="changes_asked", by=team.cai)
    team.approve(team.refresh(promotion), team.ann)
    emergency = escalate(team, promotion)
    assert team.refresh(promotion).state == "superseded"
    assert (emergency.state, emergency.ticket, emergency.not_before) == (
        "awaiting_approval",
        "ORD-1",
        None,
    )
    assert "It drops a table." in team.get_risk(emergency, "open_objection")["message"]


def test_replacing_a_persons_request_needs_permission_to_withdraw_it(team):
    promotion = team.submit(by=team.cai)
    with pytest.raises(NotPermitted, match=promotion.label):
        escalate(team, promotion)
    assert team.refresh(promotion).state == "awaiting_approval"
    assert escalate(team, promotion, team.ann).kind == "emergency"


def test_requester_of_the_inherited_commit_cannot_approve(team):
    by_ci = team.submit()
    region = team.add_environment("us")
    team.promote(by_ci, region, commit=team.version.commit, by=team.cai)
    emergency = team.promote(by_ci, region, kind="emergency", by=team.ann)
    assert emergency.commit == team.version.commit
    assert not emergency.contributors.get(person=team.cai).may_approve


@pytest.mark.reasons("skipped_prerequisite")
@pytest.mark.parametrize(
    "changes", [{}, {"approvals": []}, {"emergency": {"skip_prerequisites": True, "approvals": []}}]
)
def test_skipping_staging_needs_an_independent_approver(make_team, changes):
    team = make_team(protected=False)
    require_qa(team, **changes)
    promotion = team.submit()
    assert promotion.state == "blocked"
    assert "Request as emergency" in team.read(promotion, team.ben)
    emergency = escalate(team, promotion, incident="INC-1")
    assert emergency.state == "awaiting_approval"
    assert team.review(emergency, team.cai) == "queued"


def test_hotfix_that_skipped_staging_can_be_restored(team):
    require_qa(team)
    hotfix, _ = (team.ship(escalate(team, team.submit())) for _ in range(2))
    rollback = team.restore()
    assert (rollback.release, rollback.state) == (hotfix.release, "queued")


@pytest.mark.parametrize("may_skip", [True, False])
def test_replay_applies_the_exemptions_of_emergencies_and_rollbacks(team, may_skip):
    require_qa(team)
    hotfixes = [team.ship(escalate(team, team.submit())) for _ in range(2)]
    team.ship(team.restore())
    document = SMALL_TEAM | {"requires": AFTER_QA}
    if not may_skip:
        del document["emergency"]
    result = replay_policy(Policy.from_document(document), team.production)
    blocked = {row.number for row in result.blocked} - {team.first.number}
    assert blocked == (set() if may_skip else {row.number for row in hotfixes})


def test_reaching_staging_keeps_the_approval(team):
    qa = require_qa(team)
    emergency = escalate(team, team.submit())
    team.review(emergency, team.cai)
    team.ship(team.promote(emergency, qa))
    assert team.starts(team.refresh(emergency))


def test_prerequisite_of_a_baseline_still_blocks(team):
    require_qa(team)
    team.add_baseline(requires=AFTER_QA)
    assert escalate(team, team.submit()).state == "blocked"


def test_approver_unpins_in_the_same_step(team):
    team.ship(team.submit())
    team.ship(team.restore())
    fix = team.submit()
    assert "and unpin" in team.read(fix, team.ann)
    assert "and unpin" not in team.read(fix, team.cai)
    with pytest.raises(NotPermitted):
        approve(fix.number, statement_digest=fix.statement.digest, unpin=True, by=team.cai)
    with pytest.raises(StaleStatement):
        approve(fix.number, statement_digest=factories.digest("old"), unpin=True, by=team.ann)
    assert Pin.objects.active().exists()
    assert not fix.approvals.exists()
    approve(fix.number, statement_digest=fix.statement.digest, unpin=True, by=team.ann)
    assert team.starts(fix)


def test_pin_names_the_running_version(team):
    team.ship(team.submit())
    team.ship(team.restore())
    hotfix = team.ship(escalate(team, team.submit()))
    page = team.browser(team.ben).get("/projects/orders/environments/production/").text
    assert f"Pinned to {hotfix.release.version}<" in page


@pytest.mark.parametrize(
    ("count", "registrar", "returns"), [(1, "ci", False), (2, "ci", True), (1, "ben", True)]
)
def test_revert_does_not_bring_back_the_commit(team, count, registrar, returns):
    team.ship(team.submit())
    team.ship(team.restore())
    version = team.version
    for number in range(count):
        commit = {"id": str(number + 1) * 40, "title": "Revert", "reverts": [version.commit]}
        version = team.build(commit=commit["id"], commits=[commit], by=getattr(team, registrar))
    assert ("refused_commit" in get_codes(team.request(version))) == returns


def test_overdue_review_is_an_exception_in_the_change_report(team):
    emergency = team.ship(team.submit(kind="emergency"))
    Review.objects.update(due_at=timezone.now())
    exceptions = team.get_report_row(emergency)["exceptions"]
    assert [row["code"] for row in exceptions] == ["review_overdue", "emergency"]
