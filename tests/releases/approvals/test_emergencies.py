"""Emergency changes have their own approval rules and require an independent review afterward."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.actions.create_absence import create_absence
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import get_system_user
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.review_emergency import review_emergency
from releases.errors import SelfApproval
from releases.models import Review
from releases.policy.document import Policy
from releases.workflow import transitions
from tests.releases.scenario import SECURITY, policy_document

pytestmark = pytest.mark.core

ON_CALL = {"name": "on-call", "title": "On call", "roles": ["developer"], "required": 1}
RULES = {"approvals": [ON_CALL], "review_within_hours": 24}
NOTES = "The card was charged twice; the fix holds."


def emergency(scene, **options):
    return scene.request(**{"kind": "emergency", "incident": "INC-7", "by": scene.priya, **options})


def finish_deployment(request, end=transitions.mark_deployed, **details):
    transitions.mark_deploying(request, by=get_system_user())
    transitions.mark_verifying(request, by=get_system_user())
    end(request, by=get_system_user(), **(details or {"what": "it runs"}))
    return request


@pytest.fixture
def ended(scene):
    """A deployed emergency change."""
    scene.use_policy(approvals=[])
    return finish_deployment(emergency(scene))


def test_emergency_uses_its_own_approval_rules(scene):
    scene.use_policy(approvals=[SECURITY], emergency=RULES)
    urgent, normal = emergency(scene), scene.request()
    assert [rule["name"] for rule in urgent.rules] == ["on-call"]
    assert [rule["name"] for rule in normal.rules] == ["security"]
    approve(urgent.number, statement_digest=urgent.statement.digest, by=scene.tom)
    urgent.refresh_from_db()
    assert urgent.state == "queued"
    assert urgent.statement.document["incident"] == "INC-7"
    assert "incident" not in normal.statement.document


def test_emergency_rules_require_an_incident(scene):
    scene.use_policy(approvals=[])
    assert emergency(scene, incident="").state == "queued"  # as in older policies
    scene.use_policy(approvals=[], emergency={})
    with pytest.raises(InvalidInput, match="requires an incident") as error:
        emergency(scene, incident="")
    assert list(error.value.fields) == ["incident"]


def test_only_emergency_requires_review_even_if_it_failed(scene):
    scene.use_policy(approvals=[], emergency={"review_within_hours": 24})
    finish_deployment(scene.request())
    assert not Review.objects.exists()
    now = timezone.now()
    for end in (transitions.mark_failed, transitions.mark_errored):
        request = finish_deployment(emergency(scene), end, why="the cluster said no")
        review = Review.objects.get(change_request=request)
        assert now + timedelta(hours=23) < review.due_at < now + timedelta(hours=25)


def test_review_is_assigned_to_uninvolved_user_who_did_not_approve(scene):
    scene.use_policy(emergency={"approvals": [ON_CALL]})
    request = emergency(scene)
    approve(request.number, statement_digest=request.statement.digest, by=scene.tom)
    request.refresh_from_db()
    review = Review.objects.get(change_request=finish_deployment(request))
    assert review.owner in {scene.sofia, scene.rashid}


def test_review_is_not_assigned_to_absent_user(scene):
    scene.use_policy(approvals=[])
    now = timezone.now()
    for person in (scene.dana, scene.tom, scene.sofia):
        create_absence(person, starts_at=now, ends_at=now + timedelta(days=9), by=person)
    assert (
        Review.objects.get(change_request=finish_deployment(emergency(scene))).owner == scene.rashid
    )


def test_review_is_created_without_owner_if_no_user_is_eligible(scene):
    from catalog.models import EnvironmentUserObjectPermission as Grant  # noqa: PLC0415 -- only here

    scene.use_policy(approvals=[])
    request = emergency(scene)
    Grant.objects.filter(permission__codename="approve_change").delete()
    assert Review.objects.get(change_request=finish_deployment(request)).owner is None


@pytest.mark.reasons("overdue_review")
def test_overdue_review_blocks_normal_changes_but_not_emergencies(scene, ended):
    assert scene.request().state == "queued"
    Review.objects.update(due_at=timezone.now())
    delayed = scene.request()
    assert delayed.state == "scheduled"
    assert f"review of the emergency change {ended.label} was due" in delayed.held_by[0]
    assert emergency(scene).state == "queued"
    review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.sofia)
    reevaluate(delayed.number, by=get_system_user())
    delayed.refresh_from_db()
    assert delayed.state == "queued"


@pytest.mark.parametrize("who", ["priya", "dana"])  # the requester and a commit author
def test_involved_user_cannot_review_emergency(scene, ended, who):
    with pytest.raises(SelfApproval):
        review_emergency(ended.number, outcome="accepted", notes=NOTES, by=getattr(scene, who))


def test_review_requires_approve_permission(scene, ended):
    with pytest.raises(NotPermitted):
        review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.admin)


def test_review_is_validated_and_accepted_only_once(scene, ended):
    with pytest.raises(InvalidState, match="needs no review"):
        review_emergency(scene.request().number, outcome="accepted", notes="x", by=scene.sofia)
    for outcome, notes in (("fine", NOTES), ("accepted", " "), ("accepted", "x" * 4001)):
        with pytest.raises(InvalidInput):
            review_emergency(ended.number, outcome=outcome, notes=notes, by=scene.sofia)
    review_emergency(ended.number, outcome="follow_up", notes=NOTES, by=scene.sofia)
    with pytest.raises(InvalidState, match="already been reviewed"):
        review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.rashid)


def test_review_is_recorded_in_audit_log(scene, ended):
    review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.sofia)
    events = Event.objects.filter(type__startswith="releases.review").order_by("pk")
    opened, done = [event.sentence for event in attach_descriptions(events)]
    assert opened.startswith(f"{ended.label} needs a review by 20")
    assert done == f"Sofia reviewed {ended.label} after its deployment: accepted. {NOTES}"


def test_emergency_rules_are_described():
    from releases.policy.document.descriptions import describe_emergency_rules  # noqa: PLC0415 -- only here

    descriptions = describe_emergency_rules(Policy.from_document(policy_document(emergency=RULES)))
    assert descriptions == [
        "On call: 1 user with the role developer.",
        "An incident must be specified.",
        "A user who was not involved must review the change within 1 day.",
    ]


def test_unsatisfiable_emergency_rules_are_rejected():
    from releases.policy.document import validate  # noqa: PLC0415 -- only here

    bad = {
        "approvals": [{"name": "a", "required": 2, "users": ["tom"]}, {"name": "a", "required": 1}]
    }
    problems = validate(
        policy_document(emergency=bad), known_roles=["developer", "release-manager", "security"]
    )
    assert {problem.path for problem in problems} == {
        "$.emergency.approvals[0].required",
        "$.emergency.approvals[1]",
        "$.emergency.approvals[1].name",
    }
