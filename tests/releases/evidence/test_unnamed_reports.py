"""Reports that came before reports had names count as they did, and are told from later ones."""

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


def as_before():
    """Bring all evidence into the state in which the migration finds it, and run what it does to rows."""
    ReportRun.objects.all().delete()
    Evidence.objects.update(name="", named_by="", replaced_by=None, remainder=None)
    with connection.cursor() as cursor:
        cursor.execute(REPLACED)


def test_of_each_kind_the_newest_goes_on_counting(scene):
    version, other = scene.version(), scene.version()
    scene.evidence(version, junit())
    scene.evidence(other, junit())
    scene.evidence(version, suite("ZebraTest", failed=["runs"]))
    last = scene.evidence(version, junit(passed=5))
    scene.evidence(version, {"coverage": 91})
    release = scene.release(version, tested=False)
    about_release = scene.evidence(release, junit())
    as_before()
    assert {each.kind for each in version.evidence.counting()} == {"junit", "metrics"}
    assert version.evidence.counting().get(kind="junit") == last
    assert other.evidence.counting().count() == 1
    assert list(release.evidence.counting()) == [about_release]


def test_no_signature_falls_by_the_upgrade(scene):
    scene.in_force()
    request = scene.request(scene.release())
    signed = request.statement
    approve(request.number, statement_digest=signed.digest, by=scene.priya)
    as_before()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.statement == signed
    assert request.approvals.get().voided_at is None
    assert set(signed.document["gates"][0]) == {"gate", "item", "outcome", "evidence"}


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
def test_a_later_report_replaces_an_unnamed_one_only_if_it_is_the_same_check(
    scene, before, after, counting
):
    version, kind = scene.version(), "sarif" if before.startswith(b"{") else "junit"
    scene.evidence(version, before, kind=kind)
    as_before()
    scene.evidence(version, after, kind=kind)
    assert version.evidence.counting().count() == counting


def test_a_report_whose_bytes_are_gone_is_replaced_as_it_would_have_been_then(scene):
    from django.core.files.storage import storages  # noqa: PLC0415 -- only here

    version = scene.version()
    lost = scene.evidence(version, suite("LostTest", failed=["a"]))
    as_before()
    storages["evidence"].delete(get_storage_path(lost.sha256))
    later = scene.evidence(version, suite("ZebraTest", passed=["runs"]))
    assert list(version.evidence.counting()) == [later]
