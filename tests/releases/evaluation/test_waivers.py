"""A gate that is against a change can be waived: by others than its makers, and never for ever."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import get_system_user
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.errors import SelfApproval
from releases.models import Waiver
from tests.releases.scenario import in_an_hour, junit

WHY = "The failing test is of a page that nobody uses."


def again(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


def signed(scene, request):
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
        request.refresh_from_db()
    return request


@pytest.fixture
def failing(scene):
    """A request that one failing test holds up."""
    scene.in_force()
    version = scene.version()
    scene.evidence(version, junit(failed=1))
    request = scene.request(scene.release(version, tested=False))
    assert request.state == "blocked"
    return request


def waived(scene, request, **more):
    wanted = {"gate": "tests", "reason": WHY, "expires_at": in_an_hour(), "by": scene.rashid}
    made = waive_gate(request.number, **{**wanted, **more})
    request.refresh_from_db()
    return made


def test_a_waived_gate_lets_through_and_goes_on_saying_what_is_wrong(scene, failing):
    waiver = waived(scene, failing, compensating_control="The page is switched off.")
    result = failing.gate_results.get(name="tests")
    assert (failing.state, result.outcome) == ("awaiting_approval", "waived")
    assert result.waiver == waiver
    assert "1" in result.detail and result.detail == waiver.found
    assert "The gate tests" in failing.notices[0]


def test_a_waiver_that_ends_before_the_start_says_so_at_once(scene, failing):
    assert "closes again" not in waived(scene, failing).change_request.notices[0]
    scene.in_force(scene.production)
    starts = in_an_hour() + timedelta(hours=1)
    later = scene.request(failing.release, scene.production, not_before=starts)
    waived(scene, later)
    assert "and closes again before this may begin" in later.notices[0]


def test_who_signs_signs_the_waiver_too(scene, failing):
    waiver = waived(scene, failing)
    stated = next(each for each in failing.statement.document["gates"] if each["gate"] == "tests")
    until = waiver.expires_at.isoformat()
    assert stated["waiver"] == {"id": waiver.pk, "of": "fail", "until": until}
    others = [each for each in failing.statement.document["gates"] if each["gate"] != "tests"]
    assert not any("waiver" in each for each in others)


def test_the_gate_closes_again_when_the_waiver_runs_out(scene, failing):
    waived(scene, failing)
    request = signed(scene, failing)
    assert request.state == "queued"
    assert request.check_again_at <= in_an_hour()
    Waiver.objects.update(expires_at=timezone.now())
    assert again(request).state == "blocked"
    assert request.approvals.filter(voided_at=None).count() == 0


def test_the_gate_closes_again_when_somebody_ends_the_waiver(scene, failing):
    waiver = waived(scene, failing)
    revoke_waiver(waiver, reason="The page is in use after all.", by=scene.sofia)
    assert again(failing).state == "blocked"
    with pytest.raises(InvalidState, match="ended before"):
        revoke_waiver(waiver, reason="Once more.", by=scene.sofia)
    with pytest.raises(NotPermitted):
        revoke_waiver(waiver, reason="No.", by=scene.tom)


def test_a_waiver_of_one_request_does_not_help_another(scene, failing):
    waived(scene, failing)
    twin = scene.request(scene.release(failing.release.artifact_versions.get(), tested=False))
    assert twin.state == "blocked"


def test_a_waiver_of_a_version_holds_in_every_request_there_and_for_no_other_version(
    scene, failing
):
    version = failing.release.artifact_versions.get()
    twin = scene.request(scene.release(version, tested=False))
    waived(scene, failing, artifact_version=version.pk)
    assert again(twin).state == "awaiting_approval"
    scene.in_force(scene.production)
    elsewhere = scene.request(failing.release, scene.production)
    assert elsewhere.state == "blocked"
    other = scene.version()
    scene.evidence(other, junit(failed=1))
    assert scene.request(scene.release(other, tested=False)).state == "blocked"


def test_nobody_waives_a_gate_of_their_own_change(scene, failing):
    scene.person("rashid", "developer")
    own = scene.request(
        scene.release(failing.release.artifact_versions.get(), tested=False, by=scene.rashid)
    )
    with pytest.raises(SelfApproval, match="you sealed this release"):
        waived(scene, own)


def test_nobody_waives_what_their_own_report_says(scene, failing):
    from releases.models import Evidence  # noqa: PLC0415 -- only here

    Evidence.objects.update(added_by=scene.rashid)
    with pytest.raises(SelfApproval, match="You sent the report"):
        waived(scene, failing)


def test_a_waiver_of_a_version_does_not_count_in_a_change_of_who_gave_it(scene, failing):
    version = failing.release.artifact_versions.get()
    waived(scene, failing, artifact_version=version.pk)
    scene.person("rashid", "developer")
    own = scene.request(scene.release(version, tested=False, by=scene.rashid))
    assert own.state == "blocked"


@pytest.mark.parametrize("who", ["priya", "tom", "admin"])
def test_who_holds_no_role_for_it_waives_nothing(scene, failing, who):
    by = scene.admin if who == "admin" else getattr(scene, who)
    with pytest.raises(NotPermitted, match="waive gates"):
        waived(scene, failing, by=by)


@pytest.mark.parametrize(
    ("wrong", "said"),
    [
        ({"reason": " "}, "Say why"),
        ({"reason": "x" * 2001}, "at most 2000"),
        ({"compensating_control": "x" * 2001}, "at most 2000"),
        ({"gate": "nothing"}, "These do: tests"),
        ({"gate": "known authors"}, "Nobody waives this one"),
        ({"artifact_version": 7777}, "nothing against this version"),
        ({"expires_at": timezone.now() - timedelta(days=1)}, "within a year"),
        ({"expires_at": timezone.now() + timedelta(days=400)}, "within a year"),
    ],
)
def test_what_does_not_fit_is_refused_with_its_reason(scene, failing, wrong, said):
    with pytest.raises(InvalidInput, match=said):
        waived(scene, failing, **wrong)


def test_nothing_is_waived_once_the_request_has_ended(scene, failing):
    from releases.actions.withdraw import withdraw  # noqa: PLC0415 -- only here

    withdraw(failing.number, by=scene.ci)
    with pytest.raises(InvalidState):
        waived(scene, failing)


def test_the_log_says_who_waived_what_and_holds_no_reason_in_its_entries(scene, failing):
    waiver = waived(scene, failing)
    revoke_waiver(waiver, reason="It is in use.", by=scene.sofia)
    events = Event.objects.filter(type__in=["releases.gate_waived", "releases.waiver_ended"])
    said = [event.sentence for event in attach_descriptions(events.order_by("pk"))]
    assert said[0].startswith("Rashid waived the gate tests for this request until 20")
    assert WHY in said[0]
    assert said[1] == "Sofia ended the waiver of the gate tests: It is in use."
    assert not any(WHY.encode() in bytes(event.entry) for event in events)
