"""Uninvolved users can waive a failing gate for a limited time."""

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
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.core

REASON = "The failing test is of a page that nobody uses."


def refresh(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


def approve_all(scene, request):
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
        request.refresh_from_db()
    return request


@cached_fixture
def failing(scene):
    """A request that is blocked by one failing test."""
    scene.use_policy()
    version = scene.version()
    scene.evidence(version, junit(failed=1))
    request = scene.request(scene.release(version, tested=False))
    assert request.state == "blocked"
    return request


def waive(scene, request, **options):
    defaults = {"gate": "tests", "reason": REASON, "expires_at": in_an_hour(), "by": scene.rashid}
    waiver = waive_gate(request.number, **{**defaults, **options})
    request.refresh_from_db()
    return waiver


def test_waived_gate_passes_and_keeps_its_detail(scene, failing):
    waiver = waive(scene, failing, compensating_control="The page is switched off.")
    result = failing.gate_results.get(name="tests")
    assert (failing.state, result.outcome) == ("awaiting_approval", "waived")
    assert result.waiver == waiver
    assert "1" in result.detail and result.detail == waiver.found
    assert "The gate tests" in failing.notices[0]


def test_request_warns_if_waiver_expires_before_start(scene, failing):
    assert "before this change can start" not in waive(scene, failing).change_request.notices[0]
    scene.use_policy(scene.production)
    starts = in_an_hour() + timedelta(hours=1)
    later = scene.request(failing.release, scene.production, not_before=starts)
    waive(scene, later)
    assert "before this change can start" in later.notices[0]


def test_approval_statement_includes_waiver(scene, failing):
    waiver = waive(scene, failing)
    recorded = next(
        entry for entry in failing.statement.document["gates"] if entry["gate"] == "tests"
    )
    until = waiver.expires_at.isoformat()
    assert recorded["waiver"] == {"id": waiver.pk, "of": "fail", "until": until}
    others = [entry for entry in failing.statement.document["gates"] if entry["gate"] != "tests"]
    assert not any("waiver" in entry for entry in others)


def test_gate_blocks_again_when_waiver_expires(scene, failing):
    waive(scene, failing)
    request = approve_all(scene, failing)
    assert request.state == "queued"
    assert request.check_again_at <= in_an_hour()
    Waiver.objects.update(expires_at=timezone.now())
    assert refresh(request).state == "blocked"
    assert request.approvals.filter(voided_at=None).count() == 0


def test_gate_blocks_again_when_waiver_is_revoked(scene, failing):
    waiver = waive(scene, failing)
    revoke_waiver(waiver, reason="The page is in use after all.", by=scene.sofia)
    assert refresh(failing).state == "blocked"
    with pytest.raises(InvalidState, match="already expired or been revoked"):
        revoke_waiver(waiver, reason="Once more.", by=scene.sofia)
    with pytest.raises(NotPermitted):
        revoke_waiver(waiver, reason="No.", by=scene.tom)


def test_request_waiver_does_not_apply_to_other_requests(scene, failing):
    waive(scene, failing)
    twin = scene.request(scene.release(failing.release.artifact_versions.get(), tested=False))
    assert twin.state == "blocked"


def test_version_waiver_applies_only_to_that_version_and_environment(scene, failing):
    version = failing.release.artifact_versions.get()
    twin = scene.request(scene.release(version, tested=False))
    waive(scene, failing, artifact_version=version.pk)
    assert refresh(twin).state == "awaiting_approval"
    scene.use_policy(scene.production)
    elsewhere = scene.request(failing.release, scene.production)
    assert elsewhere.state == "blocked"
    other = scene.version()
    scene.evidence(other, junit(failed=1))
    assert scene.request(scene.release(other, tested=False)).state == "blocked"


@pytest.mark.reasons("release_creator")
def test_release_creator_cannot_waive(scene, failing):
    scene.person("rashid", "developer")
    own = scene.request(
        scene.release(failing.release.artifact_versions.get(), tested=False, by=scene.rashid)
    )
    with pytest.raises(SelfApproval, match="you created this release"):
        waive(scene, own)


def test_report_uploader_cannot_waive(scene, failing):
    from releases.models import Evidence  # noqa: PLC0415 -- only here

    Evidence.objects.update(added_by=scene.rashid)
    with pytest.raises(SelfApproval, match="you uploaded a report that it reads"):
        waive(scene, failing)


def test_version_waiver_does_not_apply_to_its_authors_change(scene, failing):
    version = failing.release.artifact_versions.get()
    waive(scene, failing, artifact_version=version.pk)
    scene.person("rashid", "developer")
    own = scene.request(scene.release(version, tested=False, by=scene.rashid))
    assert own.state == "blocked"


@pytest.mark.parametrize("who", ["priya", "tom", "admin"])
def test_waiving_requires_permission(scene, failing, who):
    by = scene.admin if who == "admin" else getattr(scene, who)
    with pytest.raises(NotPermitted, match="waive gates"):
        waive(scene, failing, by=by)


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"reason": " "}, "Enter why the risk is acceptable"),
        ({"reason": "x" * 2001}, "at most 2000"),
        ({"compensating_control": "x" * 2001}, "at most 2000"),
        ({"gate": "nothing"}, "Blocking gates: tests"),
        ({"gate": "known authors"}, "This gate cannot be waived"),
        ({"artifact_version": 7777}, "does not block this artifact version"),
        ({"expires_at": timezone.now() - timedelta(days=1)}, "within one year"),
        ({"expires_at": timezone.now() + timedelta(days=400)}, "within one year"),
    ],
)
def test_invalid_waiver_is_rejected(scene, failing, fields, message):
    with pytest.raises(InvalidInput, match=message):
        waive(scene, failing, **fields)


def test_ended_request_cannot_be_waive(scene, failing):
    from releases.actions.withdraw import withdraw  # noqa: PLC0415 -- only here

    withdraw(failing.number, by=scene.ci)
    with pytest.raises(InvalidState):
        waive(scene, failing)


def test_waiver_events_keep_reason_out_of_signed_entry(scene, failing):
    waiver = waive(scene, failing)
    revoke_waiver(waiver, reason="It is in use.", by=scene.sofia)
    events = Event.objects.filter(type__in=["releases.gate_waived", "releases.waiver_ended"])
    descriptions = [event.sentence for event in attach_descriptions(events.order_by("pk"))]
    assert descriptions[0].startswith("Rashid waived the gate tests for this request until 20")
    assert REASON in descriptions[0]
    assert descriptions[1] == "Sofia revoked the waiver of the gate tests: It is in use."
    assert not any(REASON.encode() in bytes(event.entry) for event in events)
