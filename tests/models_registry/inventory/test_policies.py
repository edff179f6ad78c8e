"""Policies that depend on a model's tier, and retirement."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import NotPermitted
from deployments.tasks import recheck_project
from devkit.demo.pipeline import approve_as
from models_registry.models import Finding
from releases.actions.activate_baseline import activate_baseline
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy
from releases.tasks import reevaluate_project
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.deployments.scenario import NO_APPROVALS_POLICY, SandboxApi, run
from tests.factories import person
from tests.models_registry.inventory.helpers import save

SECURITY = {"name": "security", "roles": ["security"], "required": 1}
RISK = {"name": "risk", "roles": ["risk"], "required": 1, "model_risk_tiers": ["critical"]}


@pytest.fixture(autouse=True)
def _target(scenario):
    scenario.set_executor("manual")


def refreshed(request):
    reevaluate_project(request.project_id)
    request.refresh_from_db()
    return request


def rule_names(request):
    return [rule["name"] for rule in request.rules]


def test_raised_tier_adds_a_rule_and_invalidates_approvals(
    scenario, project, django_capture_on_commit_callbacks
):
    scenario.policy("tiered", approvals=[SECURITY, RISK])
    request = scenario.submit(scenario.model())
    assert rule_names(request) == ["security"]
    approve_as(request, person("sofia"))
    with django_capture_on_commit_callbacks() as tasks:
        save(project, risk_tier="critical")
    assert "releases.reevaluate_project" in [task.args[0] for task in tasks]
    assert not evaluate(ChangeContext(request)).is_approved

    assert refreshed(request).state == "awaiting_approval"
    assert rule_names(request) == ["security", "risk"]
    assert request.approvals.get().voided_at
    assert rule_names(scenario.submit(scenario.version())) == ["security"]


def test_tier_change_keeps_approvals_if_the_policy_ignores_tiers(scenario, project):
    scenario.policy("plain", approvals=[SECURITY])
    request = scenario.submit(scenario.model())
    approve_as(request, person("sofia"))
    save(project, risk_tier="critical")
    assert "model_risk_tiers" not in refreshed(request).statement.document
    assert request.approvals.get().voided_at is None


@pytest.mark.parametrize(
    "gate",
    [
        {"expression": "item.risk_tier != 'critical'"},
        {"expression": "item.version == ''", "applies_to": {"model_risk_tiers": ["critical"]}},
    ],
    ids=["expression", "applies_to"],
)
@pytest.mark.reasons("lowered_tier")
def test_gate_depends_on_the_tier(scenario, project, gate):
    gates = [{"name": "tier", **gate}]
    scenario.policy("tiered", gates=gates, approvals=[SECURITY])
    request = scenario.submit(scenario.model(), scenario.version())
    assert request.state == "awaiting_approval"
    save(project, risk_tier="critical")
    policy = Policy.from_document({**NO_APPROVALS_POLICY, "gates": gates})
    assert len(replay_policy(policy, scenario.staging).blocked) == 1
    assert refreshed(request).state == "blocked"
    approved(lambda: save(project, risk_tier="high"), by=person("oskar"))
    assert refreshed(request).state == "awaiting_approval"


def test_baseline_rule_holds_and_only_a_policy_author_releases_it(scenario, project):
    admin = factories.admin()
    document = {**NO_APPROVALS_POLICY, "approvals": [RISK]}
    activate_baseline(factories.policy("base", document), by=admin)
    scenario.policy("own", approvals=[{**RISK, "model_risk_tiers": ["low"]}])
    version = scenario.model()
    save(project, risk_tier="critical")
    assert rule_names(scenario.submit(version)) == ["base/risk"]
    change = proposed(lambda: save(project, risk_tier="high"))
    with pytest.raises(NotPermitted, match="edit_policies"):
        approve_config_change(change, by=person("oskar"))


@pytest.mark.reasons("model_retired")
def test_retired_model_cannot_be_promoted_under_any_name(scenario, project):
    scenario.policy("plain", approvals=[SECURITY])
    version = scenario.model()
    request = scenario.submit(version)
    save(project, lifecycle="retired")
    copy = scenario.model("renamed", digest=version.digest)
    for blocked in (refreshed(request), scenario.submit(copy)):
        assert blocked.state == "blocked"
        assert "the model fraud-model is retired" in " ".join(blocked.blocking)


def test_deployed_retired_model_is_reported_until_reinstated(
    scenario, project, sandbox_cluster, client
):
    SandboxApi(sandbox_cluster.url).namespace()
    scenario.on_cluster(sandbox_cluster.url)
    scenario.bind_model()
    version = scenario.model()
    assert run(scenario.request(version)).state == "succeeded"
    record = save(project, lifecycle="retired", owner=person("tom"))
    recheck_project(project.pk)
    recheck_project(project.pk)
    finding = Finding.objects.get(kind="retired_model")
    assert (finding.inventory_model, finding.owner, finding.state) == (record, record.owner, "open")
    client.force_login(person("vera"))
    assert "Retired, but still deployed" in client.get(record.get_absolute_url()).text
    assert client.get(f"/findings/{finding.pk}/").status_code == 200
    assert "retired" not in " ".join(scenario.submit(version, scenario.version()).blocking)

    approved(lambda: save(project, lifecycle="deprecated"), by=person("rashid"))
    recheck_project(project.pk)
    assert Finding.objects.get(kind="retired_model").state == "settled"
