"""The demo loads through the real code paths and leaves the audit log's protection intact."""

import os
import re
from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.db import connection
from django.utils import timezone

from assurance.reconciliation import reconcile
from audit.models import Erasure, Event, LegalHold
from audit.reading.descriptions import attach_descriptions
from catalog.models import ArtifactVersion, Environment, User
from deployments.trains.models import TrainMember
from devkit.demo.users import DEMO_USERS
from models_registry.models import RetrainingRequest
from releases.model_review.comparison.pages import compare_in_environment
from releases.models import BaselinePolicy, ChangeRequest, ModelCard, Validation, Waiver
from tests.assurance.reconciliation.helpers import (
    execute_without_triggers,
    get_mismatches,
    get_only_mismatch,
)
from tests.support.audit_log import LOG_ORDER

FUNCTION_DEFINITION = "SELECT pg_get_functiondef('audit_compose_entry()'::regprocedure)"


def get_entry_function():
    with connection.cursor() as cursor:
        cursor.execute(FUNCTION_DEFINITION)
        return cursor.fetchone()[0]


def data_changed_since_model_7():
    """Version 8 has new loan data and a newer table. Version 11 was trained outside the pipeline."""
    versions = ArtifactVersion.objects.filter(artifact__name="credit-model").select_related(
        "artifact__project"
    )
    return {
        version.version: compare_in_environment(version, "production").panel.data_summary
        for version in versions.filter(version__in=["8", "11"])
    }


@pytest.fixture(autouse=True)
def _repositories(settings, tmp_path):
    settings.GITOPS_LOCAL_ROOT = str(tmp_path)


@pytest.fixture
def demo(transactional_db, sandbox_cluster, settings):
    settings.SANDBOX_CLUSTER_URL = sandbox_cluster.url
    before = get_entry_function()
    out = StringIO()
    call_command("load_demo", stdout=out, stderr=StringIO())
    assert get_entry_function() == before
    return out.getvalue()


def check_history_and_pending_work(demo):
    states = list(ChangeRequest.objects.values_list("state", flat=True))
    for state in ("deployed", "failed", "rejected", "withdrawn", "blocked", "awaiting_approval"):
        assert state in states
    for user in User.objects.filter(username__in=[item.username for item in DEMO_USERS]):
        is_approver = user.username not in {"audrey", "oskar"}
        assert ChangeRequest.objects.waiting_for(user).exists() == is_approver, user.username
    assert all(user.username in demo for user in DEMO_USERS)
    assert set(Environment.objects.values_list("tier", "protected")) == {
        ("staging", False),
        ("production", True),
    }
    assert [card.artifact_version.version for card in ModelCard.objects.overdue()] == ["8"]
    assert (
        ModelCard.objects.filter(
            is_complete=True, reviewed_at__isnull=False, carried_revision=None
        ).count()
        == 2
    )

    events = attach_descriptions(Event.objects.order_by(*LOG_ORDER))
    assert events[0].recorded_at < timezone.now() - timedelta(days=30)
    assert [e.recorded_at for e in events] == sorted(e.recorded_at for e in events)
    assert events[-1].type == "portal.demo_loaded"
    assert events[-1].recorded_at > timezone.now() - timedelta(minutes=2)
    descriptions = " ".join(event.sentence for event in events)
    erased = [event.sentence for event in events if "(erased)" in event.sentence]
    assert 0 < len(erased) < 12
    assert "Jonas" not in descriptions
    assert {item.state for item in Erasure.objects.all()} == {"erased", "requested"}
    assert LegalHold.objects.get().kind == "change_request"
    assert "CR-" in descriptions
    retraining_states = RetrainingRequest.objects.values_list("state", flat=True)
    assert sorted(retraining_states) == ["returned", "triggered"]

    emergency = ChangeRequest.objects.get(kind="emergency")
    assert (emergency.incident, emergency.state) == ("INC-42", "deployed")
    assert emergency.approvals.get().person.username == "oskar"
    stages = TrainMember.objects.values_list("stage__position", "change_request__state")
    assert sorted(stages) == [(position, "awaiting_approval") for position in (1, 2, 2)]

    assistant = ChangeRequest.objects.filter(project__slug="support-assistant").order_by("number")
    assert [request.state for request in assistant] == ["deployed", "awaiting_approval"]

    gitops = ChangeRequest.objects.get(project__slug="loyalty")
    assert gitops.state == "awaiting_approval"
    assert gitops.dry_run["diff"]["facts"]["changed"] == 2

    assert Waiver.objects.get().is_standing
    assert BaselinePolicy.objects.active().count() == 1
    assert Validation.objects.get().conditions.get().due_on < timezone.now().date()

    changed = data_changed_since_model_7()
    assert changed == {"8": "3 changed, 2 unchanged", "11": "4 unknown, 1 unchanged"}

    with pytest.raises(CommandError, match="already has projects"):
        call_command("load_demo", stdout=StringIO(), stderr=StringIO())


def check_reconciliation_until_tampered_with():
    assert get_mismatches() == []
    counted = {item.name: item.rows for item in reconcile()}
    for name in ("Projects", "Memberships", "Releases", "Approvals", "Deployments", "Evidence"):
        assert counted[name] > 0
    assert counted["Deployments approved before they started"] == counted["Deployments"]

    # Insert an approval outside Gatehouse.
    execute_without_triggers(
        "INSERT INTO releases_approval (change_request_id, statement_id, person_id, person_name,"
        " roles, decision, comment, given_at, voided_at, void_reason)"
        " SELECT change_request_id, statement_id, person_id, person_name, roles, decision, comment,"
        " given_at, now(), '' FROM releases_approval WHERE decision = 'approved' LIMIT 1"
    )
    assert re.match(r"Approvals: \d+ in the database, but", get_only_mismatch())
    assert "change-request/" in get_only_mismatch()
    execute_without_triggers(
        "DELETE FROM releases_approval WHERE id = (SELECT max(id) FROM releases_approval)"
    )
    assert get_mismatches() == []

    # Delete a deployment outside Gatehouse.
    execute_without_triggers(
        "DELETE FROM deployments_deployment WHERE id = (SELECT min(id) FROM deployments_deployment)"
    )
    assert any(
        re.match(r"Deployments: \d+ in the database, but", item) for item in get_mismatches()
    )


def test_demo_has_history_and_pending_work_and_matches_its_audit_log(demo):
    """One test, because loading the demo takes most of a minute."""
    check_history_and_pending_work(demo)
    check_reconciliation_until_tampered_with()


@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="Takes minutes:  make drills")
@pytest.mark.timeout(1800)
def test_company_has_its_deployed_projects(transactional_db, sandbox_cluster, settings):
    settings.SANDBOX_CLUSTER_URL = sandbox_cluster.url
    call_command("load_demo", "--company", stdout=StringIO(), stderr=StringIO())
    deployed = ChangeRequest.objects.filter(state="deployed", environment__tier="production")
    assert deployed.values("project").distinct().count() == 41
    assert Environment.objects.filter(project__slug="edge-gateway", tier="production").count() == 6
    times = list(Event.objects.order_by(*LOG_ORDER).values_list("recorded_at", flat=True))
    assert times == sorted(times)
    assert times[-1] <= timezone.now()
