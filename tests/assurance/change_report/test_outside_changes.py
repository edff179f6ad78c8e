"""Changes made outside Gatehouse, and the times at which they could have gone unnoticed."""

from datetime import timedelta

import pytest
from django.utils import timezone

from assurance.change_report.scope import ReportScope
from assurance.change_report.unwatched import find_unwatched
from catalog.actions.update_environment import update_environment
from catalog.models import Environment
from deployments.actions.accept_finding import accept_finding
from deployments.findings.transitions import close_finding, open_finding, supersede_finding
from deployments.models import Snapshot, Watcher
from models_registry.models import Finding
from tests.assurance.change_report.report import read_rows, run_check, summarize
from tests.releases.team import Team

pytestmark = pytest.mark.django_db


def report(environment, kind, place="api/app", **facts):
    return open_finding(
        environment, kind, place=place, sentence="It differs.", severity="high", facts=facts
    )


def ago(minutes):
    return timezone.now() - timedelta(minutes=minutes)


def test_changes_are_listed_with_their_resolutions():
    team = Team(protected=False)
    close_finding(report(team.production, "changed_by_hand"), "Reverted.")
    accept_finding(
        report(team.production, "not_approved"), reason="Vendor fix.", until=ago(-60), by=team.admin
    )
    report(team.production, "break_glass")
    report(team.production, "not_running", "deleted", is_there=False)
    report(team.production, "not_running", "crashed", is_there=True)
    report(team.production, "degraded")
    report(team.project.environments.get(name="staging"), "changed_by_hand")
    # Editing the tier afterward hides nothing.
    update_environment(team.production, tier="development", by=team.admin)
    report(team.production, "debug_container")

    rows = read_rows(tier="production")

    assert [row.result for row in rows] == ["resolved", "accepted", "open", "open"]
    assert summarize(rows[0]) == ("not_checked", "unknown", ["outside_change"])
    assert rows[0].exceptions[0].message.endswith("(Reverted.)")
    assert rows[1].exceptions[0].message.endswith(f"({team.admin.display_name}: Vendor fix.)")
    assert run_check("outside-changes").exceptions == 4
    assert run_check("outside-changes", tier="staging").exceptions == 1

    close_finding(
        Finding.objects.get(settled_by__isnull=False), "The problem is no longer detected."
    )
    legacy_comment = "The problem has changed and is tracked as a new finding."
    close_finding(Finding.objects.get(kind="break_glass"), legacy_comment)
    _, accepted, superseded, _ = read_rows(tier="production")
    assert "after its risk was accepted" in accepted.exceptions[0].message
    assert superseded.result == "superseded"
    supersede_finding(Finding.objects.get(settled_by__isnull=False))
    assert read_rows(tier="production")[1].result == "superseded"


def test_scope_of_one_artifact_has_its_outside_changes():
    team = Team(size=1)
    artifact = team.build("ann").artifact
    finding = report(team.production, "changed_by_hand", artifact=artifact.name)
    report(team.production, "break_glass")

    assert [row.finding for row in read_rows(numbers=(), artifact=artifact.pk)] == [finding.pk]
    assert read_rows(numbers=()) == []


@pytest.mark.parametrize(
    ("snapshots", "lease_end", "minutes", "status"),
    [
        pytest.param({}, -1, 100, "nothing", id="never watched"),
        pytest.param({195: True}, -1, 0, "met", id="always watched"),
        pytest.param({70: True}, -1, 30, "nothing", id="watched late"),
        pytest.param({195: True, 150: False, 110: True}, -1, 0, "met", id="gap before the period"),
        pytest.param({195: True, 50: False, 48: True}, -1, 2, "met", id="restart"),
        pytest.param({195: True, 50: False, 10: True}, -1, 40, "nothing", id="outage"),
        pytest.param({195: True, 3: False}, -1, 3, "nothing", id="cluster still unreachable"),
        pytest.param({195: True}, 20, 20, "nothing", id="watcher still down"),
    ],
)
def test_unwatched_time(snapshots, lease_end, minutes, status):
    team = Team(size=1)
    Environment.objects.update(created_at=ago(200))
    Watcher.objects.create(lease_until=ago(lease_end))
    for age, is_known in snapshots.items():
        Snapshot.objects.create(
            environment=team.production, seen_at=ago(age), images=[], is_known=is_known
        )

    gaps = find_unwatched(ReportScope(projects=None, tier="production", since=ago(100)))

    assert [round(gap.seconds / 60) for gap in gaps] == ([minutes] if minutes else [])
    assert run_check("environments-watched", since=ago(100)).standing == status
