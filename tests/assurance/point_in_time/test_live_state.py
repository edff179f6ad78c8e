"""The point-in-time view shows the observed and uncertain state, and the principals of delegates."""

import pytest
from django.db import transaction
from django.utils import timezone

from audit.models import Event
from audit.recording.record import record
from deployments.actions.retire_environment import retire_environment
from releases.audit_events import ReleaseEvent
from tests import factories
from tests.deployments.sources.conftest import wait
from tests.deployments.sources.team import API, OTHER_DIGEST, PAGE, SnapshotTeam
from tests.releases.approvals.duties.helpers import delegate

__all__ = ["wait"]


@pytest.fixture
def team(db):
    return SnapshotTeam(protected=False)


def read(team, at=None):
    """Return the API's response and the page."""
    time = f"{at or timezone.now():%Y-%m-%dT%H:%M:%S.%fZ}"
    return team.get(f"{API}at/", time=time), team.get_page(f"{PAGE}at/?time={time}")


def test_sources_and_drift_are_those_of_that_time(team):
    [api] = team.deploy("api")
    before = timezone.now()
    team.report({"artifact": "api", "digest": OTHER_DIGEST})
    during = timezone.now()
    team.report(api)
    assert read(team)[0]["drift"] == []
    retire_environment(team.production, reason="Shut down.", by=team.admin)

    data, page = read(team, during)
    assert [(row["name"], row["interval_seconds"]) for row in data["sources"]] == [("web-1", 3600)]
    assert [row["kind"] for row in data["drift"]] == ["changed_by_hand"]
    assert data["observation"]["is_known"]
    assert "Snapshot source" in page and "changed outside Gatehouse" in page
    for data, _ in (read(team, before), read(team)):
        assert data["sources"] == data["drift"] == []


def test_gap_that_was_recorded_later_is_shown(wait, team):
    [api] = team.deploy("api")
    team.report(api)
    wait(hours=12)
    during = timezone.now()
    team.report(api)
    assert not read(team, during)[0]["observation"]["is_known"]
    assert read(team)[0]["observation"]["is_known"]


@pytest.mark.parametrize("is_first", [True, False])
def test_uncertain_items_are_shown(team, is_first):
    if not is_first:
        team.deploy("api")
    request = team.fail(team.build("ben"))
    during = timezone.now()
    team.deploy("api")
    data, page = read(team, during)
    [row] = data["uncertain"]
    assert (row["change_request"], row["artifacts"]) == (request.pk, ["api"])
    assert "did not complete" in page
    assert read(team)[0]["uncertain"] == []


def test_deployment_without_release_is_shown(team):
    team.deploy("api")
    team.use_report_only()
    team.deploy_without_release()
    data, page = read(team)
    assert [row["version"] for row in data["unregistered"]] == ["9.9"]
    assert "9.9, which has no release" in page


def test_delegate_is_shown_with_the_principal(team):
    vera = factories.member("vera", team.project, "viewer")
    delegate(team, team.ann, "developer", vera)
    request = team.request(team.build("ben"))
    team.approve(request, vera)
    team.ship(request)
    data, page = read(team)
    [principal] = data["decision"]["signatures"][0]["on_behalf_of"]
    assert principal == {"account": team.ann.pseudonym, "name": team.ann.display_name}
    assert "as delegate of Ann" in page


def test_endorsement_without_event_is_a_problem(team):
    team.deploy("api")
    data = Event.objects.get(type=ReleaseEvent.ALL_RULES_MET).facts["data"] | {"confirmations": [0]}
    with transaction.atomic():
        record(ReleaseEvent.ALL_RULES_MET, subject=team.last_request, by=team.admin, **data)
    assert read(team)[0]["problems"] == ["A counted endorsement has no audit event."]
