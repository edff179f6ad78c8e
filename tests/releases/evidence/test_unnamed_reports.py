"""Reports stored before reports had names keep counting after the upgrade."""

import importlib

import pytest
from django.db import connection

from catalog.models import get_system_user
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.evidence.storage import get_storage_path
from releases.models import Evidence, ReportRun
from tests.releases.evidence.test_combined_reports import scan, suite
from tests.releases.scenario import junit

REPLACED = importlib.import_module("releases.migrations.0014_reports_have_names").REPLACED


def simulate_upgrade():
    """Reset all evidence to its state before the migration, then run the migration's data update."""
    ReportRun.objects.all().delete()
    Evidence.objects.update(name="", named_by="", replaced_by=None, remainder=None)
    with connection.cursor() as cursor:
        cursor.execute(REPLACED)


def test_newest_report_of_each_kind_still_counts(scene):
    version, other = scene.version(), scene.version()
    scene.evidence(version, junit())
    scene.evidence(other, junit())
    scene.evidence(version, suite("ZebraTest", failed=["runs"]))
    last = scene.evidence(version, junit(passed=5))
    scene.evidence(version, {"coverage": 91})
    release = scene.release(version, tested=False)
    release_report = scene.evidence(release, junit())
    simulate_upgrade()
    assert {report.kind for report in version.evidence.current()} == {"junit", "metrics"}
    assert version.evidence.current().get(kind="junit") == last
    assert other.evidence.current().count() == 1
    assert list(release.evidence.current()) == [release_report]


def test_upgrade_keeps_approvals_valid(scene):
    scene.use_policy()
    request = scene.request(scene.release())
    statement = request.statement
    approve(request.number, statement_digest=statement.digest, by=scene.priya)
    simulate_upgrade()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.statement == statement
    assert request.approvals.get().voided_at is None
    assert set(statement.document["gates"][0]) == {"gate", "item", "outcome", "evidence"}


@pytest.mark.parametrize(
    ("before", "after", "counting"),
    [
        (suite("RefundTest", failed=["twice"]), suite("ZebraTest", passed=["runs"]), 2),
        (suite("RefundTest", failed=["twice"]), suite("RefundTest", passed=["twice"]), 1),
        (scan("Trivy", critical=1), scan("CodeQL"), 2),
        (scan("Trivy", critical=1), scan("Trivy"), 1),
    ],
    ids=["another-class", "the-same-class", "another-scanner", "the-same-scanner"],
)
def test_new_report_replaces_unnamed_report_of_same_check_only(scene, before, after, counting):
    version, kind = scene.version(), "sarif" if before.startswith(b"{") else "junit"
    scene.evidence(version, before, kind=kind)
    simulate_upgrade()
    scene.evidence(version, after, kind=kind)
    assert version.evidence.current().count() == counting


def test_unnamed_report_with_missing_file_is_replaced_by_kind(scene):
    from django.core.files.storage import storages  # noqa: PLC0415 -- only here

    version = scene.version()
    lost = scene.evidence(version, suite("LostTest", failed=["a"]))
    simulate_upgrade()
    storages["evidence"].delete(get_storage_path(lost.sha256))
    later = scene.evidence(version, suite("ZebraTest", passed=["runs"]))
    assert list(version.evidence.current()) == [later]
