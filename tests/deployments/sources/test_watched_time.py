"""When snapshots make an environment watched."""

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.actions.update_environment import update_environment
from deployments.actions.record_observation_gap import record_observation_gap
from deployments.actions.report_job_status import report_job_status
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.start_report_only import start_report_only
from deployments.models import Snapshot
from deployments.tasks import sweep
from integrations.notifications.kinds.snapshot_overdue import KIND as OVERDUE
from integrations.notifications.message import EventContext
from tests.assurance.change_report.report import run_check
from tests.deployments.report_only.team import ReportOnlyTeam
from tests.deployments.sources.team import PAGE, SnapshotTeam


def is_watched() -> bool:
    return run_check("environments-watched", until=timezone.now()).standing == "met"


def test_slightly_late_reports_leave_no_gap(team, wait):
    [api] = team.deploy("api")
    assert not is_watched()
    assert f"{PAGE}settings/snapshots/" in team.get_page("/audit/compliance/soc2/CC8.1/")
    for _ in range(3):
        team.report(api)
        wait(minutes=61)
        sweep()
    record_observation_gap(timezone.now())
    assert is_watched()
    assert Snapshot.objects.count() == 1


@pytest.mark.parametrize("has_workers", [True, False])
def test_silent_source_leaves_gap(team, wait, has_workers):
    [api] = team.deploy("api")
    team.report(api, source="web-2", interval_seconds=86400)
    team.report(api)
    wait(hours=3)
    if has_workers:
        sweep()
        assert "Snapshot overdue" in team.get_page()
        context = EventContext(Event.objects.get(type="deployments.source_overdue"))
        assert team.ann.pk in OVERDUE.get_recipient_ids(context)
        assert OVERDUE.is_still_relevant(context, team.ann.pk)
        assert "web-1 is overdue" in OVERDUE.compose(context, "1").text
    assert (team.health, is_watched(), team.get()["observed"]["is_known"]) == (
        "problem",
        False,
        False,
    )
    assert (
        "live_state_unknown"
        in team.get("/api/v1/inventory/", package="numpy")["unknown"][0]["codes"]
    )

    team.report(api)

    assert team.health == "in_sync"
    [gap] = team.get_change_report()["unwatched"]
    assert round(gap["seconds"] / 600) == 12


def test_every_artifact_needs_a_source(team):
    api, worker = team.deploy("api", "worker")
    assert "No source reports worker" in team.report(api)["why_not"]
    assert (team.findings, team.health, is_watched()) == ([], "unverified", False)
    assert [run["artifact"] for run in team.get()["runs"]] == ["api"]
    assert run_check("digests-compared").standing != "met"
    team.report(worker, source="jobs")
    assert (team.health, is_watched()) == ("in_sync", True)
    team.deploy("mailer")
    sweep()
    assert "No source reports mailer" in team.get()["observed"]["why_not"]


def test_changes_during_gap_do_not_make_it_brief(team, wait):
    api, worker = team.deploy("api", "worker")
    for items in ([], [api], []):
        team.report(*items)
        wait(minutes=10)
    team.report(api, worker)
    assert not is_watched()
    assert [gap["seconds"] // 600 for gap in team.get_change_report()["unwatched"]] == [3]


def test_snapshot_shows_what_runs_after_deployment_without_release(db):
    team = SnapshotTeam(protected=False)
    api, worker = team.deploy("api", "worker")
    set_target(team.production, TargetSpec(executor="pipeline"), by=team.admin)
    update_environment(team.production, report_only=True, by=team.admin)

    def deploy(version):
        if deployment := start_report_only(
            team.production, release=version, token="t" * 32, by=team.ci
        ):
            report_job_status(deployment.pk, "t" * 32, status="succeeded")

    def count_unknown():
        rows = team.get("/api/v1/inventory/", package="numpy")["unknown"]
        return sum("deployment_state_unknown" in row["codes"] for row in rows)

    assert count_unknown() == 0
    deploy("9.9")
    assert (count_unknown(), team.health, len(team.get()["doubts"])) == (2, "problem", 1)
    assert "the live state is unknown" in team.get_page()
    deploy(team.request(api := team.build("ben")).release.version)
    assert count_unknown() == 1
    team.report(api, worker)
    assert (count_unknown(), team.get()["doubts"]) == (0, [])


def test_first_deployment_without_release_is_unknown(db):
    team = ReportOnlyTeam()
    browser = team.browser(team.admin)
    assert "No known problems" in browser.get("/dashboard/").text
    start_report_only(team.production, release="9.9", token="t" * 32, by=team.ci)
    assert "No known problems" not in browser.get("/dashboard/").text
    assert browser.get("/api/v1/inventory/?package=numpy").json()["unknown"]
