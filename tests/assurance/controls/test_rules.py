"""Controls, packs, nightly reconciliation and the verifier apply each rule in the same way."""

import pytest
from django.db import transaction
from django.utils import timezone

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from assurance.reconciliation import reconcile
from assurance.rules import approved_before_deployment, emergency_reviewed, no_self_approval
from audit.recording.record import record
from audit.verify import gatehouse_verify as verifier
from catalog.models import get_system_user
from deployments.audit_events import DeploymentEvent
from releases.audit_events import ReleaseEvent
from releases.states import FINAL_STATES, OPEN_STATES
from tests.assurance.packs.pack_builder import (
    PackBuilder,
    extract_pack,
    read_pack_zip,
    run_verifier,
)

NIGHTLY = "Deployments approved before they started"


def test_verifier_uses_same_rule_titles_and_events():
    assert list(verifier.RULES.values()) == [
        approved_before_deployment.TITLE,
        no_self_approval.TITLE,
        emergency_reviewed.TITLE,
    ]
    events = (
        verifier.RULES_MET,
        verifier.RULES_NOT_MET,
        verifier.DEPLOYMENT_STARTED,
        verifier.REVIEWED,
    )
    assert events == (
        approved_before_deployment.RULES_MET_EVENT,
        approved_before_deployment.RULES_UNMET_EVENT,
        approved_before_deployment.DEPLOYMENT_STARTED_EVENT,
        emergency_reviewed.REVIEWED_EVENT,
    )
    assert verifier.EMERGENCY == emergency_reviewed.EMERGENCY_CHANGE_KIND
    assert (verifier.OPEN_STATES, verifier.FINAL_STATES) == (OPEN_STATES, FINAL_STATES)


def record_second_deployment(change, *before):
    """Record a second deployment directly, bypassing the actions that would prevent it."""
    with transaction.atomic():
        for event, data in before:
            record(event, subject=change, by=get_system_user(), **data)
        duplicate = change.deployments.get()
        duplicate.pk, duplicate.started_at = None, timezone.now()
        duplicate.save(force_insert=True)
        record(
            DeploymentEvent.STARTED, subject=duplicate, by=get_system_user(), worker="celery@two"
        )


@pytest.fixture
def reports(transactional_db, cached_world, settings, tmp_path):
    """Return the world and a function that counts unapproved deployments in all four reports."""
    settings.LOG_ROOT, settings.WITNESS_POLICY_FILE = tmp_path / "published", ""
    world, pack_builder = cached_world, PackBuilder(settings.LOG_ROOT)

    def count_violations():
        check = approved_before_deployment.APPROVED_BEFORE_DEPLOYMENT_CHECK.name
        scope = ControlScope(projects=("payments",))
        counted = run_checks([get_all_checks()[check]], scope, whole=True)[check]
        [nightly] = [result for result in reconcile() if result.name == NIGHTLY]
        pack = extract_pack(
            read_pack_zip(pack_builder.pack(world.audrey, project="payments")), tmp_path / "pack"
        )
        listed = verifier.read_csv_rows(
            verifier.FolderSource(str(pack)), "population/deployments_without_approval.csv"
        )
        _, output = run_verifier(pack)
        violations = output.count("was deployed before every approval rule was met")
        return counted.exceptions, nightly.rows - nightly.events, len(list(listed)), violations

    return world, count_violations


@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_all_reports_detect_deployment_before_approval(reports, kind):
    world, count_violations = reports
    change = world.deployed(world.request(kind=kind))
    record_second_deployment(change, (ReleaseEvent.CHECKING, {"why": "a trial"}))
    assert count_violations() == (1, 1, 1, 1)


def test_invalidating_an_unneeded_approval_is_not_a_violation(reports):
    world, count_violations = reports
    invalidation = {"approvals": [0], "what": "the standing of those who signed", "people": "Tom"}
    record_second_deployment(world.deployed(), (ReleaseEvent.APPROVALS_VOIDED, invalidation))
    assert count_violations() == (0, 0, 0, 0)
