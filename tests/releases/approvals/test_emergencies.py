"""An emergency change has rules of its own, and owes a review by somebody who had no part in it."""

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

ON_CALL = {"name": "on-call", "title": "On call", "roles": ["developer"], "required": 1}
RULES = {"approvals": [ON_CALL], "review_within_hours": 24}
NOTES = "The card was charged twice; the fix holds."


def emergency(scene, **more):
    return scene.request(**{"kind": "emergency", "incident": "INC-7", "by": scene.priya, **more})


def carried_out(request, end=transitions.mark_deployed, **said):
    transitions.mark_deploying(request, by=get_system_user())
    transitions.mark_verifying(request, by=get_system_user())
    end(request, by=get_system_user(), **(said or {"what": "it runs"}))
    return request


@pytest.fixture
def ended(scene):
    """An emergency change that was carried out."""
    scene.in_force(approvals=[])
    return carried_out(emergency(scene))


def test_an_emergency_is_signed_by_its_own_rules_and_others_by_theirs(scene):
    scene.in_force(approvals=[SECURITY], emergency=RULES)
    urgent, calm = emergency(scene), scene.request()
    assert [rule["name"] for rule in urgent.rules] == ["on-call"]
    assert [rule["name"] for rule in calm.rules] == ["security"]
    approve(urgent.number, statement_digest=urgent.statement.digest, by=scene.tom)
    urgent.refresh_from_db()
    assert urgent.state == "queued"
    assert urgent.statement.document["incident"] == "INC-7"
    assert "incident" not in calm.statement.document


def test_a_policy_with_rules_for_emergencies_asks_for_the_incident(scene):
    scene.in_force(approvals=[])
    assert emergency(scene, incident="").state == "queued"  # as before there were such rules
    scene.in_force(approvals=[], emergency={})
    with pytest.raises(InvalidInput, match="which incident") as refused:
        emergency(scene, incident="")
    assert list(refused.value.fields) == ["incident"]


def test_only_an_emergency_owes_a_review_and_it_does_however_it_ended(scene):
    scene.in_force(approvals=[], emergency={"review_within_hours": 24})
    carried_out(scene.request())
    assert not Review.objects.exists()
    now = timezone.now()
    for end in (transitions.mark_failed, transitions.mark_errored):
        request = carried_out(emergency(scene), end, why="the cluster said no")
        review = Review.objects.get(change_request=request)
        assert now + timedelta(hours=23) < review.due_at < now + timedelta(hours=25)


def test_the_review_is_asked_of_somebody_who_had_no_part_in_it_and_did_not_sign(scene):
    scene.in_force(emergency={"approvals": [ON_CALL]})
    request = emergency(scene)
    approve(request.number, statement_digest=request.statement.digest, by=scene.tom)
    request.refresh_from_db()
    review = Review.objects.get(change_request=carried_out(request))
    assert review.owner in {scene.sofia, scene.rashid}


def test_the_review_is_asked_of_somebody_who_is_there(scene):
    scene.in_force(approvals=[])
    now = timezone.now()
    for person in (scene.dana, scene.tom, scene.sofia):
        create_absence(person, starts_at=now, ends_at=now + timedelta(days=9), by=person)
    assert Review.objects.get(change_request=carried_out(emergency(scene))).owner == scene.rashid


def test_a_review_that_nobody_could_be_asked_for_is_owed_all_the_same(scene):
    from catalog.models import EnvironmentUserObjectPermission as Held  # noqa: PLC0415 -- only here

    scene.in_force(approvals=[])
    request = emergency(scene)
    Held.objects.filter(permission__codename="approve_change").delete()
    assert Review.objects.get(change_request=carried_out(request)).owner is None


def test_an_overdue_review_holds_the_next_normal_change_and_nothing_that_mends(scene, ended):
    assert scene.request().state == "queued"
    Review.objects.update(due_at=timezone.now())
    held = scene.request()
    assert held.state == "scheduled"
    assert f"{ended.label} was to be reviewed" in held.held_by[0]
    assert emergency(scene).state == "queued"
    review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.sofia)
    reevaluate(held.number, by=get_system_user())
    held.refresh_from_db()
    assert held.state == "queued"


@pytest.mark.parametrize("who", ["priya", "dana"])  # who asked, and who wrote a commit
def test_nobody_reviews_their_own_emergency(scene, ended, who):
    with pytest.raises(SelfApproval):
        review_emergency(ended.number, outcome="accepted", notes=NOTES, by=getattr(scene, who))


def test_who_may_not_sign_there_reviews_nothing(scene, ended):
    with pytest.raises(NotPermitted):
        review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.admin)


def test_a_review_is_done_once_and_only_where_one_is_owed(scene, ended):
    with pytest.raises(InvalidState, match="owes no review"):
        review_emergency(scene.request().number, outcome="accepted", notes="x", by=scene.sofia)
    for outcome, notes in (("fine", NOTES), ("accepted", " "), ("accepted", "x" * 4001)):
        with pytest.raises(InvalidInput):
            review_emergency(ended.number, outcome=outcome, notes=notes, by=scene.sofia)
    review_emergency(ended.number, outcome="follow_up", notes=NOTES, by=scene.sofia)
    with pytest.raises(InvalidState, match="reviewed before"):
        review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.rashid)


def test_the_log_says_that_a_review_is_owed_and_what_it_found(scene, ended):
    review_emergency(ended.number, outcome="accepted", notes=NOTES, by=scene.sofia)
    events = Event.objects.filter(type__startswith="releases.review").order_by("pk")
    opened, done = [event.sentence for event in attach_descriptions(events)]
    assert opened.startswith(f"{ended.label} was an emergency change: a review is due by 20")
    assert done == f"Sofia reviewed the emergency change {ended.label}: accepted. {NOTES}"


def test_a_policy_says_in_words_what_holds_for_emergencies():
    from releases.policy.document.descriptions import describe_emergency_rules  # noqa: PLC0415 -- only here

    said = describe_emergency_rules(Policy.from_document(policy_document(emergency=RULES)))
    assert said == [
        "On call: 1 person with the role developer.",
        "It names the incident that it mends.",
        "Somebody who had no part in it reviews it within 1 day.",
    ]


def test_rules_for_emergencies_that_nobody_could_meet_are_refused():
    from releases.policy.document import validate  # noqa: PLC0415 -- only here

    bad = {
        "approvals": [{"name": "a", "required": 2, "users": ["tom"]}, {"name": "a", "required": 1}]
    }
    problems = validate(
        policy_document(emergency=bad), known_roles=["developer", "release-manager", "security"]
    )
    assert {each.path for each in problems} == {
        "$.emergency.approvals[0].required",
        "$.emergency.approvals[1]",
        "$.emergency.approvals[1].name",
    }
