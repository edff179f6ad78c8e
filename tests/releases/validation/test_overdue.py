"""Conditions on approvals, and findings for whatever is overdue."""

import pytest
from django.db import connection
from django.urls import reverse
from django.utils import timezone

from catalog.errors import InvalidInput, InvalidState
from deployments.actions.check_overdue import check_overdue
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.checks.base import ProbeOutcome
from deployments.checks.kinds.no_new_findings import KIND as NO_NEW_FINDINGS
from deployments.findings.transitions import open_finding
from models_registry.models import Finding
from releases.actions.approve import approve
from releases.actions.close_condition import close_condition
from releases.actions.reevaluate import reevaluate
from releases.actions.withdraw import withdraw
from releases.context.change import ChangeContext
from releases.errors import SelfApproval
from releases.evaluation.evaluator import evaluate
from releases.models import Condition
from tests.deployments.scenario import run
from tests.integrations.notifications.helpers import queue_and_send
from tests.releases.scenario import SECURITY
from tests.releases.validation.helpers import condition, create_record, in_days, validate
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core


def request_change(cards, *versions, **fields):
    request = cards.scene.request(cards.scene.release(*versions), **fields)
    request.refresh_from_db()
    return request


def deploy(cards, request, **fields):
    approve(request.number, statement_digest=request.statement.digest, by=cards.sofia, **fields)
    request.refresh_from_db()
    submit_manual_result(run(request).pk, result="succeeded", comment="Done.", by=cards.admin)


def overdue(cards):
    check_overdue(cards.project.pk)
    connection.check_constraints()
    with connection.cursor() as cursor:
        cursor.execute("SET CONSTRAINTS ALL DEFERRED")
    rows = Finding.objects.unsettled().order_by("kind")
    return list(rows.values_list("kind", "environment__name", "owner__username"))


@pytest.fixture(autouse=True)
def _manual_staging(cards):
    set_target(cards.staging, TargetSpec(executor="manual"), by=cards.admin)
    cards.scene.use_policy(gates=[], approvals=[SECURITY])


def test_overdue_items_open_findings_where_the_model_is_deployed(
    cards, record, version, skip_days, client
):
    started = timezone.now()
    validation = validate(record, by=cards.viktor, days=5, conditions=[condition("mei", 2)])
    deploy(cards, request_change(cards, version))
    assert overdue(cards) == []
    skip_days(3)
    assert overdue(cards) == [("condition_overdue", "staging", "mei")]
    skip_days(3)
    both = [("condition_overdue", "staging", "mei"), ("validation_overdue", "staging", "ines")]
    assert overdue(cards) == overdue(cards) == both
    assert record.findings.count() == 2
    assert NO_NEW_FINDINGS.probe(None, cards.staging, started).outcome == ProbeOutcome.PASSING
    client.force_login(cards.mei)
    finding = record.findings.get(kind="condition_overdue")
    assert "Add drift monitoring." in client.get(f"/findings/{finding.pk}/").text
    close_condition(validation.conditions.get(), comment="Checked.", by=cards.viktor)
    validate(record, by=cards.viktor, outcome="rejected")
    assert overdue(cards) == both[1:]
    assert "rejected" in Finding.objects.open().get().sentence
    validate(record, by=cards.viktor)
    assert overdue(cards) == []


def test_vendor_model_gets_the_finding_on_its_record(cards, skip_days):
    record = create_record(cards.project, "bureau-score", owner=cards.ines)
    validate(record, by=cards.viktor, days=1)
    skip_days(2)
    assert overdue(cards) == [("validation_overdue", None, "ines")]
    validate(record, by=cards.viktor)
    assert overdue(cards) == []


def test_expired_validation_does_not_block_a_rollback(cards, record, version, skip_days):
    cards.scene.use_policy(
        gates=[{"name": "validated", "expression": "validation.current"}], approvals=[SECURITY]
    )
    validate(record, by=cards.viktor, days=1)
    first = request_change(cards, version)
    deploy(cards, first)
    deploy(cards, request_change(cards, cards.version()))
    skip_days(2)
    rollback = cards.scene.request(first.release, kind="rollback", by=cards.admin)
    assert evaluate(ChangeContext(rollback)).gates[0].outcome.outcome == "warn"


@pytest.mark.reasons("open_condition")
def test_approval_condition_on_software_becomes_a_finding(cards, skip_days, client):
    request = request_change(cards)
    with pytest.raises(InvalidInput):
        deploy(cards, request, conditions=[condition("nobody")])
    assert not request.approvals.exists()
    deploy(cards, request, conditions=[condition("tom", 1)])
    following = request_change(cards)
    skip_days(2)
    assert overdue(cards) == [("condition_overdue", "staging", "tom")]
    reevaluate(following.number, by=cards.sofia)
    client.force_login(cards.sofia)
    page = client.get(reverse("portal:change-request", args=[following.number])).text
    assert "1 open condition, 1 overdue." in page
    owed = request.conditions.get()
    for involved in (cards.tom, cards.dana):
        with pytest.raises(SelfApproval):
            close_condition(owed, comment="Done.", by=involved)
    close_condition(owed, comment="Checked.", by=cards.sofia)
    assert overdue(cards) == []


def test_conditions_from_the_page_and_the_api_lapse_with_the_request(cards, client, skip_days):
    cards.scene.person("sam", "security")
    cards.scene.use_policy(gates=[], approvals=[{**SECURITY, "required": 2}])
    request = request_change(cards)
    digest = {"statement_digest": request.statement.digest}
    owed = {"text": "Load test.", "owner": "tom", "due_on": str(in_days(1))}
    client.force_login(cards.sofia)
    form = {f"condition_1_{name}": value for name, value in owed.items()}
    response = client.post(reverse("portal:approve", args=[request.number]), digest | form)
    assert response.status_code == 302
    response = create_api_client(cards.sam).post(
        f"/api/v1/change-requests/{request.number}/approve/",
        {**digest, "conditions": [owed]},
        format="json",
    )
    assert response.status_code == 200, response.content
    assert Condition.objects.open().count() == 2
    withdraw(request.number, by=cards.ci)
    skip_days(2)
    assert not Condition.objects.open().exists()
    assert overdue(cards) == []
    with pytest.raises(InvalidState, match="lapsed"):
        close_condition(Condition.objects.first(), comment="Done.", by=cards.sofia)


@pytest.mark.parametrize("source", ["validation", "approval"])
def test_owner_is_notified_of_an_assigned_and_an_overdue_condition(
    cards, record, version, skip_days, source
):
    def get_subjects():
        return [subject for subject in queue_and_send().get("mei", ()) if "Condition" in subject]

    if source == "validation":
        validate(record, by=cards.viktor, conditions=[condition("mei", 2)])
    else:
        deploy(cards, request_change(cards, version), conditions=[condition("mei", 2)])
    subject = "credit-model" if source == "validation" else "CR-N"
    title = f"[{cards.project.slug}] Condition on {subject} is"
    assert get_subjects() == [f"{title} assigned: Add drift monitoring"]
    skip_days(3)
    overdue(cards)
    assert get_subjects() == [f"{title} overdue: Add drift monitoring"]
    assert get_subjects() == []


def test_overdue_condition_is_quoted_and_listed_once_in_the_inbox(
    cards, record, version, skip_days, client
):
    validate(record, by=cards.viktor, conditions=[condition("mei", 2)])
    deploy(cards, request_change(cards, version))
    skip_days(3)
    overdue(cards)
    staging = record.findings.get()
    production = open_finding(
        cards.project.environments.get(name="production"),
        staging.kind,
        place=staging.place,
        sentence=staging.sentence,
        severity="high",
        facts=staging.facts,
        owner=cards.mei,
        inventory_model=record,
    )
    client.force_login(cards.mei)
    for url in ("/", "/findings/", f"/findings/{staging.pk}/"):
        assert "Overdue condition: Add drift monitoring" in client.get(url).text
    inbox = client.get("/").text
    assert f"/findings/{production.pk}/" in inbox
    assert f"/findings/{staging.pk}/" not in inbox
