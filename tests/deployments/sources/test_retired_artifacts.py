"""Retiring an artifact from an environment."""

from contextlib import suppress

import pytest
from django.utils import timezone

from assurance.point_in_time.history import EventHistory
from assurance.point_in_time.past_deployments import get_past_deployment
from audit.models import Event
from catalog.errors import InvalidInput, NotPermitted
from deployments.live_state.rollback import roll_back
from models_registry.models import Finding
from releases.actions.submit import submit
from releases.contents.deployed_versions import spans_in
from tests.deployments.sources.team import API, PAGE, SnapshotTeam


def list_deployed(team) -> list[str]:
    names = [row["artifact"] for row in team.get()["should_run"]]
    assert names == [
        row["artifact"] for row in team.get("/api/v1/inventory/", package="numpy")["unknown"]
    ]
    return names


def test_retirement_needs_second_person_and_keeps_history(db):
    team = SnapshotTeam()
    [old] = team.deploy("api")
    team.deploy("orders-api")
    before = timezone.now()
    proposal = team.propose("retire-artifact/", artifact="api")
    with pytest.raises(NotPermitted):
        team.review(proposal, by=team.max)
    assert list_deployed(team) == ["api", "orders-api"]

    team.review(proposal)

    assert list_deployed(team) == ["orders-api"]
    assert Event.objects.get(type="deployments.artifact_retired").actor == team.max.pseudonym
    assert spans_in([team.production.pk], [old])[0].ended > before
    for at, count in ((before, 2), (timezone.now(), 1)):
        assert len(get_past_deployment(team.production, EventHistory("orders", at)).runs) == count
    assert len(team.get_change_report()["results"]) == 2
    team.ship(team.request(old))
    assert list_deployed(team) == ["api", "orders-api"]


def test_unprotected_environment_needs_only_reason(db):
    team = SnapshotTeam(protected=False)
    team.deploy("api")
    url, fields = f"{PAGE}retire-artifact/", {"artifact": "api", "reason": "Renamed."}
    assert team.browser(team.ben).post(url, fields).status_code == 403
    assert team.browser(team.max).post(url, fields | {"reason": " "}).status_code == 422
    assert "api was retired" in team.browser(team.max).post(url, fields, follow=True).text
    assert (team.health, list_deployed(team)) == ("empty", [])
    assert team.manager.post(f"{API}retire-artifact/", fields, format="json").status_code == 409


def test_retired_artifact_that_still_runs_is_drift(team):
    api, worker = team.deploy("api", "worker")
    team.report(api, worker)
    team.retire("worker")
    assert (team.findings, team.health) == ([], "unverified")
    team.report(api, worker)
    assert team.findings == [("not_approved", "web-1/worker")]
    team.report(api)
    assert team.health == "in_sync"


def test_stopping_only_retired_artifact_resolves_its_finding(team):
    [api] = team.deploy("api")
    team.retire("api")
    team.report(api)
    assert "Revert drift" not in team.get_page(f"/findings/{Finding.objects.get().pk}/")
    team.report()
    assert team.findings == []


def test_source_of_retired_artifact_may_stop(team, wait):
    api, worker = team.deploy("api", "worker")
    team.report(worker, source="jobs")
    team.report(source="jobs")
    wait(hours=2)
    team.report(api)
    team.retire("worker")
    assert (team.findings, team.health) == ([], "in_sync")


def test_pending_rollback_does_not_bring_back_retired_artifact(db):
    team = SnapshotTeam(rollback={"approvals": []})
    team.deploy("api", "worker")
    team.deploy("api")
    request = roll_back(team.production, reason="Errors.", by=team.ann)
    assert request.state == "queued"

    team.retire("worker")

    assert "cannot restore artifacts that were retired" in team.refresh(request).blocking[0]
    assert "stays retired" in team.get_page()
    team.ship(roll_back(team.production, reason="Errors.", by=team.ann))
    assert list_deployed(team) == ["api"]
    assert team.refresh(request).state == "superseded"


@pytest.mark.reasons("retired_artifact")
def test_author_does_not_bring_artifact_back_alone(db):
    team = SnapshotTeam(size=2)
    team.deploy("api")
    team.retire("api")
    with pytest.raises(InvalidInput, match="cannot restore artifacts that were retired"):
        team.roll_back(team.last_request, by=team.ci)

    request = submit(team.last_request.release, team.production, reason="Needed.", by=team.ci)

    assert "This brings back api" in team.read(request, team.ann)
    assert [row["code"] for row in request.reasons if row.get("findings")] == ["retired_artifact"]
    with suppress(NotPermitted):
        assert team.approve(request, team.ben) == "awaiting_approval"
    team.ship(request)


@pytest.mark.parametrize("is_named", [False, True])
@pytest.mark.parametrize("requester", ["ann", "ben"])
def test_team_of_two_rolls_back_without_retired_artifact(db, requester, is_named):
    team = SnapshotTeam(size=2)
    api, _ = team.deploy("api", "worker")
    release = team.last_request.release if is_named else None
    team.deploy("api")
    team.retire("worker")

    by = getattr(team, requester)
    team.ship(roll_back(team.production, reason="Errors.", release=release, by=by))

    assert [row["digest"] for row in team.get()["should_run"]] == [api.digest]
