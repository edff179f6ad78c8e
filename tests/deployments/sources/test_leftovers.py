"""What an unsuccessful deployment, or one without a release, left is no change made outside Gatehouse."""

import pytest

from models_registry.models import Finding
from tests import factories
from tests.deployments.sources.team import OTHER_DIGEST, SnapshotTeam

UNRELEASED = {"artifact": "api", "digest": factories.digest("9.9")}
MANUAL = {"artifact": "api", "digest": OTHER_DIGEST}


def list_other_rows(team):
    rows = team.get_change_report()["results"]
    return sorted(row["kind"] for row in rows if not row["change_request"])


@pytest.mark.parametrize("is_first", [True, False])
@pytest.mark.parametrize("times_out", [True, False])
def test_version_of_unsuccessful_deployment_is_attributed(team, wait, is_first, times_out):
    if not is_first:
        team.report(*team.deploy("api"))
    request = team.fail(new := team.build("ben"), times_out=times_out)
    wait(minutes=20)
    team.report(new)
    team.report(new)
    assert list_other_rows(team) == []
    finding = Finding.objects.get()
    assert finding.state == "open"
    assert f"{request.label} did not complete" in team.get_page(f"/findings/{finding.pk}/")
    team.report(new, MANUAL)
    assert list_other_rows(team) == ["outside"]


def test_leftover_stays_attributed_after_the_next_deployment(team, wait):
    team.report(*team.deploy("api"))
    team.fail(new := team.build("ben"))
    wait(minutes=20)
    team.report(new)
    [fixed] = team.deploy("api")
    team.report(new)
    assert len(team.findings) == 1
    team.report(fixed)
    assert (team.findings, list_other_rows(team)) == ([], [])


def test_failed_version_is_an_outside_change_once_the_state_is_certain(team, wait):
    [old] = team.deploy("api")
    team.fail(new := team.build("ben"))
    wait(minutes=20)
    team.report(old)
    team.report(new)
    assert list_other_rows(team) == ["outside"]


class TestWithoutRelease:
    @pytest.fixture
    def team(self, db, wait):
        wait(hours=12)  # audit events have the database's clock
        team = SnapshotTeam(protected=False)
        [team.api] = team.deploy("api")
        team.use_report_only()
        team.report(team.api)
        return team

    def test_deployment_has_one_row(self, team, wait):
        team.deploy_without_release()
        team.report(team.api)
        for _ in range(3):
            wait(minutes=50)
            team.report(UNRELEASED)
        assert list_other_rows(team) == ["unregistered"]
        assert "9.9, which has no release" in Finding.objects.get(state="open").sentence

    def test_second_change_is_an_outside_change(self, team):
        team.deploy_without_release()
        team.report(UNRELEASED)
        team.report(MANUAL)
        assert list_other_rows(team) == ["outside", "unregistered"]

    def test_later_change_is_an_outside_change(self, team, wait):
        team.deploy_without_release()
        wait(minutes=20)
        team.report(team.api)
        team.report(MANUAL)
        assert list_other_rows(team) == ["outside", "unregistered"]

    def test_earlier_change_keeps_its_finding(self, team):
        team.report(MANUAL)
        team.deploy_without_release()
        team.report(MANUAL)
        assert "changed outside Gatehouse" in Finding.objects.get().sentence
