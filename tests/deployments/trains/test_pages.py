"""The release train pages, the inbox sections and the calendar."""

import re

import pytest

from deployments.trains.models import ReleaseTrain, TrainTemplate
from deployments.trains.suggestions import ReleaseChoices
from deployments.trains.tasks import sweep
from releases.actions.create_period import create_calendar_period
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from releases.reasons import Effect, Notice
from releases.reasons.stored import REASON_FIELDS, get_reasons, replace_reasons
from tests import factories
from tests.deployments.trains.scenario import deploy, deploy_and_sweep, newest_release, state_of
from tests.portal.pages.sample_project import FAILED
from tests.portal.pages.test_query_counts import count_page_queries
from tests.portal.pages.test_vulnerabilities import add_scan
from tests.releases.risks.acceptance.team import read_hidden_fields

NEW = "/release-trains/new/"


@pytest.fixture
def priya(client, fleet):
    client.force_login(fleet.priya)
    return client


def select(world, environment, **fields):
    values = {"include": "on", "release": newest_release(world).pk, **fields}
    return {f"{name}_{environment.pk}": value for name, value in values.items()}


def test_the_form_reuses_open_requests_and_submits_the_others(fleet, priya):
    payments, lending = fleet.payments, fleet.lending
    assert "Select at least one environment" in priya.post(NEW, {"name": "Spring"}).text
    data = {
        "name": "Spring",
        "bake_minutes": 5,
        **select(payments, payments.production),
        **select(lending, lending.staging, stage=3, bake=30),
    }
    assert priya.post(f"{NEW}?tier=all", data).status_code == 302
    first, second = ReleaseTrain.objects.get().members.all()
    assert (first.change_request.environment, first.stage.bake_seconds) == (lending.staging, 1800)
    assert (second.change_request, second.stage.bake_seconds) == (fleet.requests[1], 300)
    again = priya.post(f"{NEW}?tier=all", data)
    assert (again.status_code, "is already in release train" in again.text) == (409, True)


def test_the_form_shows_readiness_and_preselects_no_untried_release(fleet, priya):
    payments = fleet.payments
    staged, requested, _ = fleet.requests
    deploy(staged)
    untried = payments.release()
    details = {"name": "Close", "reason": "Month end.", "projects": [payments.project]}
    create_calendar_period("freeze", **details, by=factories.admin())

    def get_row():
        rows = priya.get(NEW).context["form"].rows
        return next(row for row in rows if row.environment == payments.production)

    row = get_row()
    assert [item.style.label for item in row.restrictions] == ["Frozen"]
    assert row.readiness[str(requested.release_id)].label.startswith(requested.label)
    assert row.readiness[str(untried.pk)].label == "Runs in no environment"
    withdraw(requested.number, by=requested.requested_by)
    row = get_row()
    assert row.readiness[str(row.release.value())].label == "Runs in staging"
    choices = ReleaseChoices(
        [untried], staged.release, {}, untried, {staged.release_id: payments.staging}
    )
    assert choices.preselected is None


def test_the_form_marks_a_release_that_is_in_another_train(fleet, priya):
    fleet.create()
    request = fleet.requests[1]
    rows = priya.get(NEW).context["form"].rows
    row = next(row for row in rows if row.environment == request.environment)
    assert row.readiness[str(request.release_id)].label == f"{request.label}: In another train"


def test_a_template_prefills_the_form_and_can_be_deleted(fleet, priya):
    train = fleet.create(bake_seconds=120)
    priya.post(f"{train.get_absolute_url()}save-template/", {"name": "Weekly"})
    template = TrainTemplate.objects.get()
    assert "Use template" in priya.get("/release-trains/").text
    rows = priya.get(f"{NEW}?template={template.pk}&q=lending").context["form"].rows
    assert [(row.environment, row.stage.value(), row.bake.value()) for row in rows] == [
        (request.environment, str(position), "2")
        for position, request in enumerate(fleet.requests, 1)
    ]
    priya.post(f"/release-train-templates/{template.pk}/delete/")
    assert not TrainTemplate.objects.exists()


def test_a_template_without_bake_times_leaves_them_to_the_default(fleet, priya):
    priya.post(f"{fleet.create().get_absolute_url()}save-template/", {"name": "Weekly"})
    rows = priya.get(f"{NEW}?template={TrainTemplate.objects.get().pk}").context["form"].rows
    assert {row.bake.value() for row in rows} == {None}


def test_the_review_shows_a_warning_that_all_members_have_once(fleet, priya):
    url = f"{fleet.create().get_absolute_url()}review/"
    common, own = Notice.UPCOMING_FREEZE("Common warning."), Notice.UPCOMING_FREEZE("Own warning.")
    for request in ChangeRequest.objects.all():
        replace_reasons(
            request, Effect.NOTICE, [common, own] if request == fleet.requests[1] else [common]
        )
        request.save(update_fields=REASON_FIELDS)
    page = priya.get(url).text
    assert (page.count("Common warning."), page.count("Own warning.")) == (1, 1)


def test_the_train_page_polls_and_offers_the_next_actions(fleet, priya):
    first, second, _ = fleet.requests
    train = fleet.create(bake_seconds=60)
    url = train.get_absolute_url()
    poll = re.search(r'hx-get="([^"]+/live/[^"]+)"', priya.get(url).text)[1].replace("&amp;", "&")
    assert priya.get(poll).status_code == 204
    deploy_and_sweep(first)
    update = priya.get(poll).text
    assert ("Stage 1 of 3 is baking" in update, "Roll back train" in update) == (True, True)
    fleet.payments.reject(second)
    sweep()
    assert f"Retry {second.label}" in priya.get(url).text
    assert f'href="{url}">Spring</a>' in priya.get(f"/change-requests/{first.label}/").text
    assert "Stopped release trains" in priya.get("/").text
    assert priya.post(f"{url}resume/").status_code == 409
    assert priya.post(f"{url}rollback/").status_code == 422
    priya.post(f"{url}retry/", {"change_request": second.pk})
    priya.post(f"{url}resume/")
    assert state_of(train) == "running"
    priya.force_login(fleet.vera)
    assert "Pause train" not in priya.get(url).text
    assert priya.post(f"{url}pause/").status_code == 403


def test_inbox_nests_requests_under_their_train(fleet, client):
    first, single, second = (
        fleet.payments.request(),
        fleet.lending.request(),
        fleet.lending.request(),
    )
    train = fleet.create([first], [second])
    client.force_login(fleet.sofia)
    rows = client.get("/").context["inbox"].sections[0].rows
    assert [(row.label, row.is_nested) for row in rows] == [
        (train.label, False),
        (first.label, True),
        (second.label, True),
        (single.label, False),
    ]


def test_the_review_page_approves_only_what_was_shown(fleet, client):
    world = fleet.payments
    changed, unchanged = world.request(), fleet.lending.request()
    train = fleet.create([changed], [unchanged, fleet.requests[1]])
    url = f"/release-trains/{train.pk}/review/"
    client.force_login(fleet.sofia)
    assert url in client.get("/").text
    page = client.get(url).text
    assert "You approved this request" in page
    values = re.findall(r'name="statement_digests"\s+value="([^"]+)"', page)
    assert "No scans" in client.get(f"/change-requests/{changed.label}/risks/").text
    assert client.post(url, {"statement_digests": ["1 x"]}).status_code == 422
    world.evidence(changed.release.artifact_versions.get(), FAILED)
    response = client.post(url, {"statement_digests": values})
    assert response.status_code == 409
    assert f"You approved {unchanged.label}." in response.text
    assert f"{changed.label}: Since your review" in response.text
    assert [row.approvals.count() for row in (changed, unchanged)] == [0, 1]


def test_review_does_not_preselect_a_request_with_a_serious_risk(fleet, client):
    world, version = fleet.payments, fleet.payments.version()
    add_scan(world, version, ("CVE-2021-44228", "log4j-core", "CRITICAL"))
    risky, ordinary = world.request(world.release(version)), fleet.lending.request()
    train = fleet.create([risky], [ordinary])
    client.force_login(fleet.sofia)
    page = client.get(f"/release-trains/{train.pk}/review/").text
    boxes = re.findall(r'aria-label="Approve (CR-\d+)"\s*(checked)?', page)
    assert boxes == [(risky.label, ""), (ordinary.label, "checked")]
    for text in (page, client.get("/").text):
        assert "Critical vulnerability: CVE-2021-44228 in log4j-core" in text


def test_review_submits_the_risks_that_it_showed(fleet, client):
    world, version = fleet.payments, fleet.payments.version()
    shown = ("CVE-2021-44228", "log4j-core", "CRITICAL")
    add_scan(world, version, shown)
    request = world.request(world.release(version))
    url = f"/release-trains/{fleet.create([request]).pk}/review/"
    client.force_login(fleet.sofia)
    form = read_hidden_fields(client.get(url).text)
    add_scan(world, version, shown, ("CVE-2021-45046", "log4j-core", "CRITICAL"))
    client.post(url, form | {"statement_digests": f"{request.pk} {request.statement.digest}"})
    request.refresh_from_db()
    [risk] = (row for row in get_reasons(request) if row.findings)
    assert risk.reviewers == ((fleet.sofia.pk, "partly_seen"),)


def test_the_calendar_shows_trains_with_a_visible_member_that_matches_the_filter(fleet, client):
    train = fleet.create([fleet.requests[0]])
    link = f'href="{train.get_absolute_url()}"'
    for user, query, is_shown in [
        (fleet.vera, "", True),
        (fleet.vera, "project=lending", False),
        (fleet.vera, "tier=production", False),
        (fleet.vera, "on=2020-01-01", False),
        (fleet.lena, "", False),
    ]:
        client.force_login(user)
        assert (link in client.get(f"/calendar/?tier=all&{query}").text) == is_shown, query


def test_query_counts_do_not_depend_on_the_number_of_members(fleet, priya):
    def count(train):
        url = train.get_absolute_url()
        urls = [url, f"{url}review/", NEW, "/release-trains/", "/api/v1/release-trains/"]
        return [count_page_queries(priya, url) for url in urls]

    first, *others = fleet.requests
    few = count(fleet.create([first]))
    deploy(first)
    assert count(fleet.create(others, [fleet.lending.request()])) == few
