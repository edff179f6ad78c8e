"""What was found to be bad is barred wherever its content is, until somebody lifts the bar."""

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

WHY = "It charges cards twice."


def again(request):
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    return request


@pytest.fixture
def free(scene):
    """Nobody has to sign for staging."""
    scene.in_force(approvals=[])
    return scene


def test_a_queued_request_for_a_barred_release_stops_with_the_reason(free):
    request = free.request()
    assert request.state == "queued"
    add_quarantine(request.release, reason=WHY, by=free.priya)
    request = again(request)
    assert request.state == "blocked"
    assert request.blocking == [f"Release {request.release.version} is barred: {WHY}"]


def test_a_scheduled_request_does_not_begin_at_its_hour(free):
    request = free.request(not_before=in_an_hour())
    add_quarantine(request.release, reason=WHY, by=free.priya)
    assert again(request).state == "blocked"


@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_nobody_asks_for_a_barred_release(free, kind):
    release = free.release()
    add_quarantine(release, reason=WHY, by=free.priya)
    with pytest.raises(Quarantined, match=WHY):
        free.request(release, kind=kind)


def test_a_release_that_contains_a_barred_version_is_barred_too(free):
    bad, good = free.version("payments-api"), free.version("payments-worker")
    before = free.request(free.release(bad, good))
    add_quarantine(bad, reason=WHY, by=free.priya)
    assert again(before).blocking == [f"{bad} is barred: {WHY}"]
    with pytest.raises(Quarantined):
        free.request(free.release(bad))
    assert free.request(free.release(good)).state == "queued"


def test_the_same_bytes_under_another_name_are_barred_too(free):
    bad = free.version()
    add_quarantine(bad, reason=WHY, by=free.priya)
    again_built = ArtifactVersion.objects.create(
        artifact=bad.artifact, version="9.9.9", digest=bad.digest, registered_by=free.ci
    )
    with pytest.raises(Quarantined, match=f"payments-api 9.9.9 is barred, as {bad}: {WHY}"):
        free.request(free.release(again_built))


def test_the_same_content_sealed_under_another_version_is_barred_too(free):
    release = free.release()
    add_quarantine(release, reason=WHY, by=free.priya)
    ids = list(release.artifact_versions.values_list("pk", flat=True))
    twin = create_release(free.project, version="2026.99", artifact_versions=ids, by=free.ci)
    with pytest.raises(
        Quarantined, match=f"Release 2026.99 is barred, as release {release.version}"
    ):
        free.request(twin)


def test_nobody_rolls_back_to_what_is_barred(free):
    from releases.workflow.transitions import mark_deployed, mark_deploying, mark_verifying  # noqa: PLC0415 -- what a worker does

    first, second = free.request(), free.request()
    for request in (first, second):
        for step in (mark_deploying, mark_verifying):
            step(request, by=get_system_user())
        mark_deployed(request, by=get_system_user(), what="it runs")
    add_quarantine(first.release, reason=WHY, by=free.priya)
    with pytest.raises(Quarantined):
        free.request(first.release, kind="rollback")


def test_a_lifted_bar_lets_go_on_what_nobody_signed_before(free):
    request = free.request()
    barred = add_quarantine(request.release, reason=WHY, by=free.priya)
    again(request)
    remove_quarantine(barred, reason="It was another service.", by=free.sofia)
    assert again(request).state == "queued"


def test_who_signed_before_a_bar_signs_again_after_it_was_lifted(scene):
    scene.in_force()
    request = scene.request()
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
    request.refresh_from_db()
    assert request.state == "queued"
    barred = add_quarantine(request.release, reason=WHY, by=scene.priya)
    remove_quarantine(barred, reason="It was another service.", by=scene.priya)
    request = again(request)
    assert request.state == "awaiting_approval"
    assert "a bar that was lifted" in request.approvals.first().void_reason
    assert any("was barred" in notice for notice in request.notices)


def test_the_log_says_who_barred_what_and_holds_no_reason_in_its_entries(free):
    request = free.request()
    barred = add_quarantine(request.release, reason=WHY, by=free.priya)
    again(request)
    remove_quarantine(barred, reason="It was another service.", by=free.sofia)
    events = Event.objects.filter(type__in=["releases.barred", "releases.bar_lifted"])
    name = f"release {request.release.version}"
    assert [event.sentence for event in attach_descriptions(events.order_by("pk"))] == [
        f"Priya barred {name}: {WHY}",
        f"Sofia lifted the bar on {name}: It was another service.",
    ]
    assert not any(WHY.encode() in bytes(event.entry) for event in Event.objects.all())


def test_who_may_not_bar_neither_bars_nor_lifts(free):
    release = free.release()
    with pytest.raises(NotPermitted, match="bar what was found to be bad"):
        add_quarantine(release, reason=WHY, by=free.dana)
    barred = add_quarantine(release, reason=WHY, by=free.priya)
    with pytest.raises(NotPermitted):
        remove_quarantine(barred, reason="No.", by=free.dana)
    with pytest.raises(NotPermitted, match="in every project"):
        add_quarantine(release, reason=WHY, everywhere=True, by=free.priya)


@pytest.mark.parametrize("reason", ["", "  ", "x" * 2001, "a\x00b", 3])
def test_a_bar_needs_a_reason(free, reason):
    with pytest.raises(InvalidInput) as refused:
        add_quarantine(free.release(), reason=reason, by=free.priya)
    assert list(refused.value.fields) == ["reason"]


def test_what_is_barred_is_barred_once_and_lifted_once(free):
    release = free.release()
    barred = add_quarantine(release, reason=WHY, by=free.priya)
    with pytest.raises(AlreadyQuarantined):
        add_quarantine(release, reason="Again.", by=free.priya)
    remove_quarantine(barred, reason="Mended.", by=free.priya)
    with pytest.raises(QuarantineAlreadyRemoved):
        remove_quarantine(barred, reason="Mended.", by=free.priya)
    assert add_quarantine(release, reason="Not mended.", by=free.priya).lifted_at is None


def test_a_bar_everywhere_holds_in_other_projects_and_one_of_a_project_does_not(free):
    from tests import factories  # noqa: PLC0415 -- needs Django

    lending = factories.project("lending")
    here = free.version()
    there = factories.version(lending, "payments-api", digest=here.digest)
    add_quarantine(here, reason=WHY, by=free.priya)
    assert not Bar.objects.active().for_digests([there.digest], lending.pk).exists()
    add_quarantine(here, reason=WHY, everywhere=True, by=free.admin)
    assert Bar.objects.active().for_digests([there.digest], lending.pk).exists()


def test_an_evaluation_takes_the_same_few_queries_with_many_bars(free):
    request = free.request()
    counts = []
    for _ in range(2):
        with CaptureQueriesContext(connection) as queries:
            reevaluate(request.number, by=get_system_user())
        counts.append(len(queries))
        for _ in range(3):
            add_quarantine(free.version(), reason=WHY, by=free.priya)
    assert counts[0] == counts[1]


def test_who_is_erased_takes_the_reason_along_and_leaves_the_bar(free):
    from releases.erasure import erase  # noqa: PLC0415 -- needs Django

    request = free.request()
    barred = add_quarantine(request.release, reason=WHY, by=free.priya)
    again(request)
    erase(free.priya)
    barred.refresh_from_db()
    assert barred.reason == "(erased)"
    assert WHY not in again(request).blocking[0]
    assert request.state == "blocked"
