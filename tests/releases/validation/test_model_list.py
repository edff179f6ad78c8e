"""The model list and a model's page lead with the validation status and what is due."""

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.check_overdue import check_overdue
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from models_registry.models import Finding
from portal.model_inventory.summary import load_summaries
from releases.actions.activate_baseline import activate_baseline
from releases.actions.approve import approve
from releases.models import PolicyActivation
from releases.validation.findings import open_record_finding
from tests.deployments.scenario import run
from tests.models_registry.inventory.helpers import save
from tests.releases.scenario import SECURITY
from tests.releases.validation.helpers import condition, validate

VALIDATION_GATE = {"name": "validation", "expression": "validation.current"}


def deploy(cards, version, conditions):
    set_target(cards.staging, TargetSpec(executor="manual"), by=cards.admin)
    cards.scene.use_policy(gates=[], approvals=[SECURITY])
    request = cards.scene.request(cards.scene.release(version))
    request.refresh_from_db()
    digest = request.statement.digest
    approve(request.number, statement_digest=digest, conditions=conditions, by=cards.sofia)
    request.refresh_from_db()
    submit_manual_result(run(request).pk, result="succeeded", comment="Done.", by=cards.admin)


def test_list_starts_with_what_is_due(cards, skip_days, client):
    names = ("valid", "open", "missing", "expiring", "rejected", "overdue", "expired")
    records = {name: save(cards.project, name, risk_tier="high") for name in names}
    save(cards.project, "retired", risk_tier="high", lifecycle="retired")
    for name, days in (("valid", 1), ("valid", 90), ("expiring", 20), ("expired", 2)):
        validate(records[name], by=cards.viktor, days=days)
    rejection = {"outcome": "rejected", "expires_on": None, "summary": "Biased."}
    validate(records["rejected"], by=cards.viktor, **rejection)
    for name, days in (("open", 20), ("overdue", 2)):
        validate(records[name], by=cards.viktor, days=90, conditions=[condition("mei", days)])
    cards.scene.use_policy(gates=[VALIDATION_GATE], approvals=[])
    skip_days(5)
    client.force_login(cards.viktor)
    page = client.get("/models/")
    assert [
        (row.record.name, row.status, len(row.due_dates), row.overdue_count)
        for row in page.context["summaries"]
    ] == [
        ("expired", "validation_expired", 0, 0),
        ("overdue", "validated", 1, 1),
        ("rejected", "rejected", 0, 0),
        ("expiring", "validation_expiring", 0, 0),
        ("missing", "not_validated", 0, 0),
        ("open", "validated", 1, 0),
        ("valid", "validated", 0, 0),
        ("retired", "", 0, 0),
    ]
    assert "7 models, and 1 retired or archived" in page.text
    assert client.get("/dashboard/").context["totals"].models == 7
    assert "1 overdue condition" in client.get(records["overdue"].get_absolute_url()).text
    client.force_login(cards.olga)
    assert client.get("/models/").context["summaries"] == []


@pytest.mark.parametrize(
    ("tiers", "status"),
    [(["high"], "not_validated_in_production"), (["low"], "validation_not_required")],
)
def test_missing_validation_is_a_problem_only_where_required(cards, version, client, tiers, status):
    deploy(cards, version, [])
    record = save(cards.project, "credit-model", risk_tier="high")
    gate = VALIDATION_GATE | {"applies_to": {"model_risk_tiers": tiers}}
    cards.scene.use_policy(gates=[gate], approvals=[])
    update_environment(cards.staging, tier="production", by=cards.admin)
    client.force_login(cards.viktor)
    assert client.get("/models/").context["summaries"][0].status == status
    assert client.get(record.get_absolute_url()).context["summary"].status == status


@pytest.mark.parametrize(
    ("tier", "status"), [("production", "not_validated"), ("testing", "validation_not_required")]
)
def test_baseline_requires_validation_in_its_scope(cards, tier, status):
    record = save(cards.project, "credit-model", risk_tier="high")
    cards.scene.use_policy(gates=[VALIDATION_GATE], approvals=[])
    version = PolicyActivation.objects.get(environment=cards.staging, ended_at=None).policy_version
    cards.scene.use_policy(gates=[], approvals=[])
    activate_baseline(version, tiers=[tier], by=cards.admin)
    assert load_summaries([record.pk])[0].status == status


def test_validation_of_another_version_does_not_cover_production(cards, version, skip_days, client):
    deploy(cards, version, [condition("tom", 1)])
    update_environment(cards.staging, tier="production", by=cards.admin)
    record = save(cards.project, "credit-model", risk_tier="critical")
    validate(record, by=cards.viktor, days=90, version=cards.version().version)
    skip_days(3)
    client.force_login(cards.viktor)
    for url in ("/models/", record.get_absolute_url()):
        page = client.get(url).text
        assert "Not validated in production" in page
        assert "1 overdue" in page
    validate(record, by=cards.viktor, days=90, version=version.version)
    assert client.get("/models/").context["summaries"][0].status == "validated"


def test_findings_of_one_overdue_condition_are_listed_once(cards, version, skip_days, client):
    deploy(cards, version, [])
    record = save(cards.project, "credit-model")
    validate(record, by=cards.viktor, days=90, conditions=[condition("mei", 1)])
    skip_days(3)
    check_overdue(cards.project.pk)
    first = Finding.objects.get(inventory_model=record)
    same = {name: getattr(first, name) for name in ("sentence", "severity", "owner", "facts")}
    open_record_finding(record, first.kind, place="production", **same, by=cards.admin)
    client.force_login(cards.viktor)
    assert len(client.get(record.get_absolute_url()).context["record_findings"]) == 1


@pytest.mark.parametrize("query", ["", "?show=no-owner&sort=-risk"])
def test_inventory_url_redirects_with_its_filters(cards, client, query):
    client.force_login(cards.viktor)
    assert client.get(f"/model-inventory/{query}").url == f"/models/{query}"
