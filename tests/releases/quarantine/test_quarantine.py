"""A quarantine blocks the content under any name until the quarantine is removed."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import ArtifactVersion, Bar, get_system_user
from releases.actions.add_quarantine import add_quarantine
from releases.actions.approve import approve
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_quarantine import remove_quarantine
from releases.errors import AlreadyQuarantined, QuarantineAlreadyRemoved, Quarantined
from tests.releases.scenario import in_an_hour
from tests.support.cached_fixtures import cached_fixture
from tests.support.state_history import record_success

pytestmark = pytest.mark.core

REASON = "It charges cards twice."


def refresh(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


@cached_fixture
def no_approvals(scene):
    """The scenario with a staging policy that requires no approvals."""
    scene.use_policy(approvals=[])
    return scene


def test_quarantine_blocks_queued_request_with_reason(no_approvals):
    request = no_approvals.request()
    assert request.state == "queued"
    add_quarantine(request.release, reason=REASON, by=no_approvals.priya)
    request = refresh(request)
    assert request.state == "blocked"
    assert request.blocking == [f"Release {request.release.version} is quarantined: {REASON}"]


def test_quarantine_blocks_scheduled_request(no_approvals):
    request = no_approvals.request(not_before=in_an_hour())
    add_quarantine(request.release, reason=REASON, by=no_approvals.priya)
    assert refresh(request).state == "blocked"


@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_quarantined_release_cannot_be_requested(no_approvals, kind):
    release = no_approvals.release()
    add_quarantine(release, reason=REASON, by=no_approvals.priya)
    with pytest.raises(Quarantined, match=REASON):
        no_approvals.request(release, kind=kind)


@pytest.mark.reasons("quarantined")
def test_release_containing_quarantined_version_is_blocked(no_approvals):
    bad, good = no_approvals.version("payments-api"), no_approvals.version("payments-worker")
    before = no_approvals.request(no_approvals.release(bad, good))
    add_quarantine(bad, reason=REASON, by=no_approvals.priya)
    assert refresh(before).blocking == [f"{bad} is quarantined: {REASON}"]
    with pytest.raises(Quarantined):
        no_approvals.request(no_approvals.release(bad))
    assert no_approvals.request(no_approvals.release(good)).state == "queued"


def test_quarantine_applies_to_same_digest_under_new_label(no_approvals):
    bad = no_approvals.version()
    add_quarantine(bad, reason=REASON, by=no_approvals.priya)
    relabeled = ArtifactVersion.objects.create(
        artifact=bad.artifact, version="9.9.9", digest=bad.digest, registered_by=no_approvals.ci
    )
    with pytest.raises(Quarantined, match=f"payments-api 9.9.9 is quarantined, as {bad}: {REASON}"):
        no_approvals.request(no_approvals.release(relabeled))


def test_quarantine_applies_to_release_with_same_content(no_approvals):
    release = no_approvals.release()
    add_quarantine(release, reason=REASON, by=no_approvals.priya)
    ids = list(release.artifact_versions.values_list("pk", flat=True))
    twin = create_release(
        no_approvals.project, version="2026.99", artifact_versions=ids, by=no_approvals.ci
    )
    with pytest.raises(
        Quarantined, match=f"Release 2026.99 is quarantined, as release {release.version}"
    ):
        no_approvals.request(twin)


def test_cannot_roll_back_to_quarantined_release(no_approvals):
    first, second = no_approvals.request(), no_approvals.request()
    for request in (first, second):
        record_success(request)
    add_quarantine(first.release, reason=REASON, by=no_approvals.priya)
    with pytest.raises(Quarantined):
        no_approvals.request(first.release, kind="rollback")


@pytest.mark.reasons("removed_quarantine")
def test_removing_quarantine_queues_request_without_approval_rules(no_approvals):
    request = no_approvals.request()
    quarantine = add_quarantine(request.release, reason=REASON, by=no_approvals.priya)
    refresh(request)
    remove_quarantine(quarantine, reason="It was another service.", by=no_approvals.sofia)
    assert refresh(request).state == "queued"


def test_approvals_must_be_renewed_after_quarantine(scene):
    scene.use_policy()
    request = scene.request()
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
    request.refresh_from_db()
    assert request.state == "queued"
    quarantine = add_quarantine(request.release, reason=REASON, by=scene.priya)
    remove_quarantine(quarantine, reason="It was another service.", by=scene.priya)
    request = refresh(request)
    assert request.state == "awaiting_approval"
    assert "the quarantine history" in request.approvals.first().void_reason
    assert any("was quarantined" in notice for notice in request.notices)


def test_quarantine_events_keep_reason_out_of_signed_entry(no_approvals):
    request = no_approvals.request()
    quarantine = add_quarantine(request.release, reason=REASON, by=no_approvals.priya)
    refresh(request)
    remove_quarantine(quarantine, reason="It was another service.", by=no_approvals.sofia)
    events = Event.objects.filter(type__in=["releases.barred", "releases.bar_lifted"])
    name = f"release {request.release.version}"
    assert [event.sentence for event in attach_descriptions(events.order_by("pk"))] == [
        f"Priya quarantined {name}: {REASON}",
        f"Sofia removed the quarantine on {name}: It was another service.",
    ]
    assert not any(REASON.encode() in bytes(event.entry) for event in Event.objects.all())


def test_adding_and_removing_quarantine_require_permission(no_approvals):
    release = no_approvals.release()
    with pytest.raises(NotPermitted, match="quarantine releases and versions"):
        add_quarantine(release, reason=REASON, by=no_approvals.dana)
    quarantine = add_quarantine(release, reason=REASON, by=no_approvals.priya)
    with pytest.raises(NotPermitted):
        remove_quarantine(quarantine, reason="No.", by=no_approvals.dana)
    with pytest.raises(NotPermitted, match="in all projects"):
        add_quarantine(release, reason=REASON, everywhere=True, by=no_approvals.priya)


@pytest.mark.parametrize("reason", ["", "  ", "x" * 2001, "a\x00b", 3])
def test_quarantine_requires_reason(no_approvals, reason):
    with pytest.raises(InvalidInput) as error:
        add_quarantine(no_approvals.release(), reason=reason, by=no_approvals.priya)
    assert list(error.value.fields) == ["reason"]


def test_quarantine_cannot_be_added_or_removed_twice(no_approvals):
    release = no_approvals.release()
    quarantine = add_quarantine(release, reason=REASON, by=no_approvals.priya)
    with pytest.raises(AlreadyQuarantined):
        add_quarantine(release, reason="Again.", by=no_approvals.priya)
    remove_quarantine(quarantine, reason="Fixed.", by=no_approvals.priya)
    with pytest.raises(QuarantineAlreadyRemoved):
        remove_quarantine(quarantine, reason="Fixed.", by=no_approvals.priya)
    assert add_quarantine(release, reason="Not fixed.", by=no_approvals.priya).lifted_at is None


def test_only_global_quarantine_applies_to_other_projects(no_approvals):
    from tests import factories  # noqa: PLC0415 -- needs Django

    lending = factories.project("lending")
    version = no_approvals.version()
    other_version = factories.version(lending, "payments-api", digest=version.digest)
    add_quarantine(version, reason=REASON, by=no_approvals.priya)
    assert not Bar.objects.active().for_digests([other_version.digest], lending.pk).exists()
    add_quarantine(version, reason=REASON, everywhere=True, by=no_approvals.admin)
    assert Bar.objects.active().for_digests([other_version.digest], lending.pk).exists()


def test_query_count_does_not_grow_with_quarantines(no_approvals):
    request = no_approvals.request()
    counts = []
    for _ in range(3):
        with CaptureQueriesContext(connection) as queries:
            reevaluate(request.number, by=get_system_user())
        counts.append(len(queries))
        for _ in range(3):
            add_quarantine(no_approvals.version(), reason=REASON, by=no_approvals.priya)
    assert counts[0] + 1 == counts[1] == counts[2]


def test_erasure_removes_reason_and_keeps_quarantine(no_approvals):
    from releases.erasure import erase  # noqa: PLC0415 -- needs Django

    request = no_approvals.request()
    quarantine = add_quarantine(request.release, reason=REASON, by=no_approvals.priya)
    refresh(request)
    erase(no_approvals.priya)
    quarantine.refresh_from_db()
    assert quarantine.reason == "(erased)"
    assert REASON not in refresh(request).blocking[0]
    assert request.state == "blocked"
