"""What was found to be bad is barred wherever its content is, until somebody lifts the bar."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from audit.sentences import with_sentences
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import ArtifactVersion, Bar, the_portal
from releases.actions.approve import approve
from releases.actions.bar import bar
from releases.actions.lift_bar import lift_bar
from releases.actions.reevaluate import reevaluate
from releases.actions.seal_release import seal_release
from releases.errors import AlreadyBarred, BarLifted, Barred
from tests.releases.scene import in_an_hour

WHY = "It charges cards twice."


def again(request):
    reevaluate(request.number, by=the_portal())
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
    bar(request.release, reason=WHY, by=free.priya)
    request = again(request)
    assert request.state == "blocked"
    assert request.blocking == [f"Release {request.release.version} is barred: {WHY}"]


def test_a_scheduled_request_does_not_begin_at_its_hour(free):
    request = free.request(not_before=in_an_hour())
    bar(request.release, reason=WHY, by=free.priya)
    assert again(request).state == "blocked"


@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_nobody_asks_for_a_barred_release(free, kind):
    release = free.release()
    bar(release, reason=WHY, by=free.priya)
    with pytest.raises(Barred, match=WHY):
        free.request(release, kind=kind)


def test_a_release_that_contains_a_barred_version_is_barred_too(free):
    bad, good = free.version("payments-api"), free.version("payments-worker")
    before = free.request(free.release(bad, good))
    bar(bad, reason=WHY, by=free.priya)
    assert again(before).blocking == [f"{bad} is barred: {WHY}"]
    with pytest.raises(Barred):
        free.request(free.release(bad))
    assert free.request(free.release(good)).state == "queued"


def test_the_same_bytes_under_another_name_are_barred_too(free):
    bad = free.version()
    bar(bad, reason=WHY, by=free.priya)
    again_built = ArtifactVersion.objects.create(
        artifact=bad.artifact, version="9.9.9", digest=bad.digest, registered_by=free.ci
    )
    with pytest.raises(Barred, match=f"payments-api 9.9.9 is barred, as {bad}: {WHY}"):
        free.request(free.release(again_built))


def test_the_same_content_sealed_under_another_version_is_barred_too(free):
    release = free.release()
    bar(release, reason=WHY, by=free.priya)
    ids = list(release.artifact_versions.values_list("pk", flat=True))
    twin = seal_release(free.project, version="2026.99", artifact_versions=ids, by=free.ci)
    with pytest.raises(Barred, match=f"Release 2026.99 is barred, as release {release.version}"):
        free.request(twin)


def test_nobody_rolls_back_to_what_is_barred(free):
    from releases.progress import begin, finish, verify  # noqa: PLC0415 -- what a worker does

    first, second = free.request(), free.request()
    for request in (first, second):
        for step in (begin, verify):
            step(request, by=the_portal())
        finish(request, by=the_portal(), what="it runs")
    bar(first.release, reason=WHY, by=free.priya)
    with pytest.raises(Barred):
        free.request(first.release, kind="rollback")


def test_a_lifted_bar_lets_go_on_what_nobody_signed_before(free):
    request = free.request()
    barred = bar(request.release, reason=WHY, by=free.priya)
    again(request)
    lift_bar(barred, reason="It was another service.", by=free.sofia)
    assert again(request).state == "queued"


def test_who_signed_before_a_bar_signs_again_after_it_was_lifted(scene):
    scene.in_force()
    request = scene.request()
    for person in (scene.tom, scene.sofia):
        approve(request.number, statement_digest=request.statement.digest, by=person)
    request.refresh_from_db()
    assert request.state == "queued"
    barred = bar(request.release, reason=WHY, by=scene.priya)
    lift_bar(barred, reason="It was another service.", by=scene.priya)
    request = again(request)
    assert request.state == "awaiting_approval"
    assert "a bar that was lifted" in request.approvals.first().void_reason
    assert any("was barred" in notice for notice in request.notices)


def test_the_log_says_who_barred_what_and_holds_no_reason_in_its_entries(free):
    request = free.request()
    barred = bar(request.release, reason=WHY, by=free.priya)
    again(request)
    lift_bar(barred, reason="It was another service.", by=free.sofia)
    events = Event.objects.filter(type__in=["releases.barred", "releases.bar_lifted"])
    name = f"release {request.release.version}"
    assert [event.sentence for event in with_sentences(events.order_by("pk"))] == [
        f"Priya barred {name}: {WHY}",
        f"Sofia lifted the bar on {name}: It was another service.",
    ]
    assert not any(WHY.encode() in bytes(event.entry) for event in Event.objects.all())


def test_who_may_not_bar_neither_bars_nor_lifts(free):
    release = free.release()
    with pytest.raises(NotPermitted, match="bar what was found to be bad"):
        bar(release, reason=WHY, by=free.dana)
    barred = bar(release, reason=WHY, by=free.priya)
    with pytest.raises(NotPermitted):
        lift_bar(barred, reason="No.", by=free.dana)
    with pytest.raises(NotPermitted, match="in every project"):
        bar(release, reason=WHY, everywhere=True, by=free.priya)


@pytest.mark.parametrize("reason", ["", "  ", "x" * 2001, "a\x00b", 3])
def test_a_bar_needs_a_reason(free, reason):
    with pytest.raises(InvalidInput) as refused:
        bar(free.release(), reason=reason, by=free.priya)
    assert list(refused.value.fields) == ["reason"]


def test_what_is_barred_is_barred_once_and_lifted_once(free):
    release = free.release()
    barred = bar(release, reason=WHY, by=free.priya)
    with pytest.raises(AlreadyBarred):
        bar(release, reason="Again.", by=free.priya)
    lift_bar(barred, reason="Mended.", by=free.priya)
    with pytest.raises(BarLifted):
        lift_bar(barred, reason="Mended.", by=free.priya)
    assert bar(release, reason="Not mended.", by=free.priya).lifted_at is None


def test_a_bar_everywhere_holds_in_other_projects_and_one_of_a_project_does_not(free):
    from tests import factories  # noqa: PLC0415 -- needs Django

    lending = factories.project("lending")
    here = free.version()
    there = factories.version(lending, "payments-api", digest=here.digest)
    bar(here, reason=WHY, by=free.priya)
    assert not Bar.objects.standing().on([there.digest], lending.pk).exists()
    bar(here, reason=WHY, everywhere=True, by=free.admin)
    assert Bar.objects.standing().on([there.digest], lending.pk).exists()


def test_an_evaluation_takes_the_same_few_queries_with_many_bars(free):
    request = free.request()
    counts = []
    for _ in range(2):
        with CaptureQueriesContext(connection) as queries:
            reevaluate(request.number, by=the_portal())
        counts.append(len(queries))
        for _ in range(3):
            bar(free.version(), reason=WHY, by=free.priya)
    assert counts[0] == counts[1]


def test_who_is_erased_takes_the_reason_along_and_leaves_the_bar(free):
    from releases.erasure import erase  # noqa: PLC0415 -- needs Django

    request = free.request()
    barred = bar(request.release, reason=WHY, by=free.priya)
    again(request)
    erase(free.priya)
    barred.refresh_from_db()
    assert barred.reason == "(erased)"
    assert WHY not in again(request).blocking[0]
    assert request.state == "blocked"
