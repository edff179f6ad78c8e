"""Report-only deployments are exceptions in controls, and leave packs valid for released verifiers."""

import pytest
from django.db import transaction

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from assurance.reconciliation import reconcile
from audit.audit_events import AuditEvent
from audit.recording.log_subject import AuditLogSubject
from audit.recording.record import record
from audit.verify import gatehouse_verify as verifier
from deployments.actions.start_report_only import start_report_only
from tests.assurance.packs.pack_builder import (
    PackBuilder,
    assert_released_verifier_accepts,
    extract_pack,
    join_references,
    read_pack_zip,
    run_verifier,
)
from tests.deployments.report_only.team import TOKEN, ReportOnlyTeam
from tests.portal.pages.sample_project import FAILED


@pytest.mark.django_db(transaction=True)
def test_controls_reconciliation_and_pack(settings, tmp_path):
    settings.LOG_ROOT, settings.WITNESS_POLICY_FILE = tmp_path / "published", ""
    team = ReportOnlyTeam()
    failed = team.deploy(team.request(team.build("ben", report=FAILED)))
    team.set_mode(report_only=False)
    team.ship(team.request(team.build("ben")))
    approved = team.request(team.build("ben"))
    team.approve(approved, team.cai)
    team.set_mode(report_only=True)
    team.deploy(approved)
    start_report_only(team.production, release="lost", token=TOKEN, by=team.ci)

    checks = [
        get_all_checks()[name]
        for name in ("approved-before-deployment", "production-changes-approved")
    ]
    results = run_checks(checks, ControlScope(projects=("orders",)), whole=True)
    assert [result.exceptions for result in results.values()] == [3, 2]
    assert [result.name for result in reconcile() if result.rows != result.events] == []

    for project in ("orders", None, "orders"):
        with transaction.atomic():
            record(AuditEvent.HEARTBEAT, subject=AuditLogSubject(project), by=team.admin, events=1)
    built = PackBuilder(settings.LOG_ROOT).pack(team.admin, project="orders")
    pack = extract_pack(read_pack_zip(built), tmp_path / "pack")
    rows = verifier.read_csv_rows(
        verifier.FolderSource(str(pack)), "population/report_only_deployments.csv"
    )
    listed = {row["change_request"]: row["would_block"] for row in rows}
    assert listed == {failed.label: "Gate: tests", approved.label: "none"}
    status, output = run_verifier(pack)
    assert status == 0, output
    assert "2 changes were deployed in report-only mode" in output

    assert_released_verifier_accepts(pack)
    assert "change_report.deployment" in join_references(pack)
