"""Rollbacks of a team with approval rules, while deployments fail, hang and overtake them."""

import re
from contextlib import suppress

import pytest
from django.utils import timezone

from catalog.errors import InvalidInput, InvalidState
from catalog.models import Environment
from deployments.actions.start_report_only import start_report_only
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.actions.time_out_deployment import time_out_deployment
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import get_active_pin, roll_back
from deployments.models import Target
from deployments.runner.deploy import run_deployment
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.errors import Quarantined, SelfApproval
from releases.models import Pin
from tests import factories
from tests.deployments.sources.team import SnapshotTeam
from tests.releases.history.test_rollbacks import get_risks
from tests.releases.team import Team
from tests.support.api_clients import create_api_client
from tests.support.state_history import forget_history

pytestmark = pytest.mark.django_db
ONE_REPOSITORY = {"repository": "https://git.example.com/orders/all"}
PAGE = "/projects/orders/environments/production/"


def ship(team, *artifacts, **fields):
    versions = [team.build("ben", artifact=name, **fields) for name in artifacts or ["api"]]
    return team.ship(team.request(*versions))


def start(team, **fields):
    request = team.request(team.build("ben", **fields))
    team.approve(request, team.ann)
    run_deployment(request.number, worker="celery@one")
    return request


def finish(team, request, result):
    deployment = request.deployments.get()
    if result == "errored":
        request.deployments.update(give_up_at=timezone.now())
        time_out_deployment(deployment.pk)
    else:
        submit_manual_result(deployment.pk, result=result, comment="Ended.", by=team.ann)
    request.refresh_from_db()
    return request


def request_rollback(team, **fields):
    return roll_back(team.production, reason="Errors.", **{"by": team.ben, **fields})


@pytest.mark.reasons("uncertain_state")
@pytest.mark.parametrize("result", ["succeeded", "failed", "errored"])
def test_rollback_keeps_its_approval_when_the_attempt_ends(result):
    team = Team(size=2)
    _, good, attempt = ship(team), ship(team), start(team)
    rollback = request_rollback(team)
    assert (rollback.restores, rollback.undoes) == (good.states.get(), attempt)
    assert f"{attempt.label} has not succeeded" in team.read(rollback, team.ann)
    team.approve(rollback, team.ann)

    finish(team, attempt, result)

    assert team.refresh(rollback).state == "queued"
    assert team.ship(rollback).release == good.release
    assert not team.refresh(good).has_been_rolled_back
    assert team.refresh(attempt).state == {"succeeded": "rolled_back"}.get(result, result)
    assert get_active_pin(team.production)


def test_redeploy_link_follows_the_rollback_rules():
    team = Team(size=2)
    good = ship(team)
    finish(team, start(team), "errored")
    page = team.browser(team.ben).get(PAGE).text
    assert re.search(rf"release={good.release_id}&amp;environment=\d+&amp;kind=rollback", page)
    request = team.roll_back(good, by=team.ben)
    assert team.approve(request, team.ann) == "queued"
    team.ship(request)
    assert not get_deployed_state(team.production.pk).doubts
    assert get_active_pin(team.production) is None


@pytest.mark.parametrize("result", ["failed", "errored"])
def test_attempt_removes_no_author_from_the_next_request(result):
    team = Team()
    ship(team)
    finish(team, start(team), result)
    request = team.request(team.build("cai"))
    assert {team.ben, team.cai} <= {row.person for row in request.contributors.all()}


@pytest.mark.parametrize("requester", ["ann", "ben"])
@pytest.mark.parametrize("rules", [{}, {"rollback": {"approvals": []}}])
def test_team_of_two_returns_to_a_rolled_back_state_only_together(rules, requester):
    team = Team(size=2, **rules)
    good, suspect, user = ship(team), ship(team), getattr(team, requester)
    team.ship(request_rollback(team))

    request = request_rollback(team, to=suspect.release.version, by=user)

    assert request.state == "awaiting_approval"
    assert get_risks(request)["rolled_back_state"] == "serious"
    with pytest.raises(SelfApproval):
        team.approve(request, user)
    assert team.ship(request).release == suspect.release
    assert not team.refresh(good).has_been_rolled_back
    assert team.ship(request_rollback(team)).release == good.release


def test_copy_of_a_rolled_back_commit_needs_an_approver():
    team = Team(rollback={"approvals": []})
    good = ship(team)
    settings = ship(team, digest=good.release.artifact_versions.get().digest)
    assert team.ship(request_rollback(team)).release == good.release
    assert team.refresh(settings).state == "rolled_back"
    copy = team.request(*settings.release.artifact_versions.all(), kind="rollback")
    assert copy.state == "awaiting_approval"


def test_only_a_state_that_ran_and_is_not_quarantined_can_be_chosen():
    team = Team()
    old, _, failed = ship(team), ship(team), finish(team, start(team), "failed")
    for name in (failed.label, failed.release.version, "CR-999999"):
        with pytest.raises(InvalidInput, match=f"The latest are: .*{old.label}"):
            request_rollback(team, to=name)
    add_quarantine(old.release, reason="Leaks data.", by=team.admin)
    with pytest.raises(Quarantined):
        request_rollback(team, to=old.label)
    assert f'rollback={old.label}"' not in team.browser(team.ben).get(PAGE).text


def test_choosing_a_state_needs_permission():
    team = Team()
    old, _ = ship(team), ship(team)
    body, url = {"reason": "Errors.", "to": old.label}, f"/api/v1{PAGE}rollback/"
    viewer = factories.member("vic", team.project, "viewer")
    assert create_api_client(viewer).post(url, body).status_code == 403
    assert create_api_client(factories.person("olga")).post(url, body).status_code == 404
    assert create_api_client(team.ben).post(url, body | {"release": "1"}).status_code == 400
    assert create_api_client(team.ben).post(url, body).status_code == 201


def test_dialog_submits_the_chosen_state():
    team = Team()
    old, _, _ = ship(team), ship(team), ship(team)
    browser = team.browser(team.ben)
    page = browser.get(PAGE, {"rollback": old.label}).text
    fields = dict(re.findall(r'name="(shown|to)" value="([^"]+)"', page))
    assert f"Roll back to {old.release}?" in browser.post(f"{PAGE}rollback/", fields).text
    assert browser.post(f"{PAGE}rollback/", fields | {"reason": "Errors."}).status_code == 302
    assert team.production.change_requests.get(kind="rollback").release == old.release


@pytest.mark.parametrize("result", ["succeeded", "failed"])
def test_fix_supersedes_the_rollback(result):
    team = Team()
    ship(team)
    finish(team, start(team), result)
    rollback = request_rollback(team)
    ship(team)
    assert team.refresh(rollback).state == "superseded"
    assert f"{PAGE}?rollback=default" in team.read(rollback, team.ben)


@pytest.mark.reasons("undoes_later_change")
def test_rollback_that_would_undo_a_partial_fix_has_a_risk():
    team = Team()
    ship(team, "api", "worker"), ship(team, "api", "worker")
    rollback = request_rollback(team)
    fix = ship(team, "worker")
    assert get_risks(team.refresh(rollback))["undoes_later_change"] == "serious"
    assert rollback.statement.document["overwritten"] == [fix.number]


def test_history_of_an_earlier_release_gives_the_same_rollback():
    team = Team()
    oldest, _, _ = ship(team), ship(team), ship(team)
    team.ship(request_rollback(team))
    forget_history()
    assert request_rollback(team).release == oldest.release


def test_items_are_uncertain_until_every_source_reports_the_earlier_version():
    team = SnapshotTeam()
    [api] = team.deploy("api")
    team.report(api), team.report(api, source="web-2")
    attempt = start(team)
    assert (team.get()["runs"], len(team.get()["doubts"])) == ([], 1)
    finish(team, attempt, "failed")
    team.report(api)
    assert team.get()["uncertain"] == ["api"]

    team.report(api, source="web-2")

    assert (len(team.get()["runs"]), team.get()["doubts"]) == (1, [])
    assert request_rollback(team).release == team.last_request.release


def test_request_page_does_not_call_an_uncertain_or_retired_release_deployed():
    team = SnapshotTeam()
    good = ship(team)
    assert "is deployed to production" in team.read(good, team.ann)
    finish(team, start(team), "failed")
    assert "may have replaced this deployment" in team.read(good, team.ann)
    team.retire("api")
    assert "have since been retired" in team.read(good, team.ann)


def test_open_promotion_of_the_good_release_does_not_prevent_the_rollback():
    team = Team()
    good = ship(team)
    finish(team, start(team), "failed")
    assert submit(good.release, team.production, by=team.ci).state == "awaiting_approval"
    rollback = team.ship(request_rollback(team))
    assert rollback.release.content_digest == good.release.content_digest


def test_dialog_names_only_a_commit_that_the_rollback_runs_from():
    team = Team()
    api, web, _ = (ship(team, name, **ONE_REPOSITORY) for name in ("api", "web", "api"))
    page = team.browser(team.ben).get(PAGE).text
    assert f"returns to {web.states.get().commit[:8]}" not in page
    assert team.ship(request_rollback(team)).states.get().commit == api.states.get().commit


def test_release_name_means_the_state_that_the_dialog_calls_so():
    team = Team()
    _, web, api, _ = (ship(team, name) for name in ("api", "web", "api", "web"))
    assert f"Roll back to {web.release.version}?" in team.browser(team.ben).get(PAGE).text
    rollback = request_rollback(team, to=web.release.version)
    assert (rollback.release, rollback.restores) == (web.release, api.states.get())


@pytest.mark.parametrize("source", [ONE_REPOSITORY, {}])
def test_later_release_of_another_artifact_can_lose_only_shared_scripts(source):
    team = Team()
    for name in ("web", "api", "api"):
        ship(team, name, **source)
    rollback = request_rollback(team)
    ship(team, "web", **source)
    page = team.read(team.refresh(rollback), team.ann)
    assert ("may undo its scripts and settings" in page) == bool(source)
    assert "It also undoes" not in page


def test_project_list_shows_a_failed_first_deployment():
    team = Team()
    finish(team, start(team), "failed")
    assert "(uncertain)" in team.browser(team.ben).get("/projects/").text


def test_rollback_names_the_new_artifact_that_it_cannot_remove():
    team = Team()
    ship(team, "web")
    finish(team, start(team), "failed")
    page = team.read(request_rollback(team), team.ann)
    assert "may have deployed api" in page
    assert "Deploy or retire them" in page


def test_pages_stay_uncertain_until_a_rollback_succeeds():
    team = Team()
    good, attempt, browser = ship(team), start(team), team.browser(team.ben)
    assert f"{good.release.version} (uncertain)" in browser.get("/projects/").text
    rollback = request_rollback(team)
    assert f"{attempt.label} is deploying, so the state" in team.read(rollback, team.ann)
    finish(team, attempt, "failed")
    team.approve(rollback, team.ann)
    run_deployment(rollback.number, worker="celery@one")
    finish(team, rollback, "failed")
    assert f"possibly {attempt.release.artifact_versions.get().version} →" in browser.get(PAGE).text


def test_default_skips_a_state_that_an_earlier_promotion_reverted():
    team = Team()
    good, bad, _ = ship(team), ship(team), ship(team)
    team.ship(team.request(*bad.release.artifact_versions.all()))
    ship(team)
    add_quarantine(bad.release, reason="Leaks data.", by=team.admin)
    assert request_rollback(team).release == good.release


@pytest.mark.parametrize("kind", ["rollback", "promotion", "emergency"])
@pytest.mark.parametrize("change", ["own commit", "a commit each", "only settings"])
def test_author_cannot_return_to_their_rolled_back_release_through_ci(change, kind):
    team = Team(size=2)
    digest = ship(team).release.artifact_versions.get().digest
    commits = ["ben", "ann"] if change == "a commit each" else ["ben"]
    fields = {"digest": digest} if change == "only settings" else {}
    suspect = team.ship(team.request(team.build(*commits, **fields)))
    team.ship(request_rollback(team))

    request = submit(suspect.release, team.production, kind=kind, incident="INC-1", by=team.ci)

    with suppress(SelfApproval):
        team.approve(request, team.ben)
    assert team.refresh(request).state == "awaiting_approval"
    # A promotion then waits for the pin.
    assert team.approve(request, team.ann) == ("scheduled" if kind == "promotion" else "queued")


def test_author_counts_when_rolled_back_settings_return_automatically():
    team = Team(size=2)
    digest = ship(team).release.artifact_versions.get().digest
    settings = team.build("ben", digest=digest)
    team.ship(team.request(settings))
    team.ship(request_rollback(team))
    ids = [settings.pk, team.build("ann", artifact="web").pk]
    release = create_release(team.project, version="2027.1", artifact_versions=ids, by=team.ci)
    Pin.objects.all().delete()

    request = open_automatic_request(release, team.production, RequestCause([team.ci.pk]))

    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.ann) == "queued"


@pytest.mark.parametrize("is_stored", [True, False])
def test_rollback_after_a_deployment_without_a_release(is_stored):
    team = Team()
    _, good = ship(team), ship(team)
    Environment.objects.filter(pk=team.production.pk).update(report_only=True, protected=False)
    start_report_only(team.production, release="9.9", token="t" * 32, by=team.ci)
    assert "(uncertain)" in team.browser(team.ben).get("/projects/").text
    if is_stored:
        Target.objects.update(unregistered_at=None)  # as the next snapshot does
    else:
        forget_history()

    page = team.browser(team.ben).get(PAGE).text
    assert "was deployed last" in page
    assert "needs no approval" in page
    with pytest.raises(InvalidState, match="Roll back the whole environment"):
        request_rollback(team, artifact="api")
    assert team.ship(request_rollback(team)).release == good.release
    assert not team.refresh(good).has_been_rolled_back
    assert request_rollback(team, artifact="api").undoes == good


def test_good_release_is_not_blamed_for_a_failed_change_of_settings():
    team = Team()
    digest = ship(team).release.artifact_versions.get().digest
    finish(team, start(team, digest=digest), "failed")
    assert "failed_attempt" not in get_risks(request_rollback(team))


def test_failure_is_undone_without_a_later_release_of_another_artifact():
    team = Team()
    api, _, _ = ship(team), ship(team, "web"), finish(team, start(team), "failed")
    web, browser = ship(team, "web"), team.browser(team.ben)
    assert "This also undoes changes that succeeded" in browser.get(PAGE).text
    assert f"?rollback={web.label}" in browser.get("/projects/orders/").text
    assert team.ship(request_rollback(team, to=web.label)).release == api.release
    assert not team.refresh(web).has_been_rolled_back
