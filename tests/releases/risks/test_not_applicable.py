"""A gate that checked nothing does not block, and is not counted as passed."""

from importlib import import_module

import pytest
from django.db import connection

from deployments.models import DeploymentStep
from releases.models import GateResult
from tests.portal.pages.sample_project import POLICY

pytestmark = pytest.mark.core

IMAGES_ONLY = [POLICY["gates"][0] | {"applies_to": {"kinds": ["image"]}}]


def get_gate(project, request, name):
    return next(gate for gate in project.get(request)["gates"] if gate["name"] == name)


def test_gate_without_an_item_is_not_applicable(project):
    project.activate(gates=IMAGES_ONLY)
    request = project.request(project.build(kind="file"))
    assert request.state == "awaiting_approval"
    body = {"release": request.release_id, "environment": "production"}
    dry_run = project.api.post("/api/v1/projects/payments/check/", body).json()
    for gates in (project.get(request)["gates"], dry_run["gates"]):
        assert [(row["outcome"], row["applicable"]) for row in gates] == [
            ("pass", False),
            ("pass", True),
        ]
    assert "Gates 1 passed, 1 not applicable" in project.read_overview(request)
    evidence = project.read(f"/change-requests/{request.label}/?tab=evidence")
    assert "Not applicable All tests passed" in evidence
    assert "Gate tests not applicable" in evidence
    assert "1 gate passed" in project.read("/")


def test_stored_results_are_marked_and_approvals_stay_valid(project):
    project.activate(gates=IMAGES_ONLY)
    request = project.world.approve(project.request(project.build(kind="file")), "tom")
    released_entry = {"gate": "tests", "item": None, "outcome": "pass", "evidence": None}
    assert request.statement.document["gates"][0] == released_entry
    GateResult.objects.update(applicable=True)
    with connection.cursor() as cursor:
        cursor.execute(import_module("releases.migrations.0047_mark_inapplicable_gates").MARK)
    assert [result.applicable for result in request.gate_results.all()] == [False, True]
    assert [row["voided_at"] for row in project.get(request)["approvals"]] == [None]


@pytest.mark.parametrize(
    ("record", "is_verified"),
    [
        (None, False),
        ({"artifacts": [], "uncompared": ["orders"]}, False),
        ({"artifacts": ["orders"]}, True),
        ({"check": {"kind": "http"}}, True),
    ],
)
def test_prerequisite_is_verified_only_if_the_deployment_checked_something(
    project, record, is_verified
):
    staged = project.world.deployed(project.request(project.build()))
    if record:
        step = {"position": 9, "verb": "verify", "state": "done", "record": record}
        DeploymentStep.objects.create(deployment=staged.deployments.get(), **step)
    project.activate(requires={"verified_in": ["staging"]}, only=project.world.production)
    request = project.request(release=staged.release, environment=project.world.production)
    gate = get_gate(project, request, "verified in staging")
    assert (gate["outcome"], gate["applicable"]) == ("pass", True)
    assert ("was deployed to staging" in gate["detail"]) != is_verified
    assert ("was verified" in gate["detail"]) == is_verified
    assert project.get_risks(request) == {}


@pytest.mark.parametrize(("bound", "applicable"), [({}, False), ({"threshold": "0.8"}, True)])
def test_comparison_without_a_champion_checks_only_its_thresholds(project, bound, applicable):
    metric = {"metric": "auc", "greater_is_better": True, "min_absolute_change": "0.01", **bound}
    project.activate(
        gates=[{"name": "better", "compare": {"metrics": [metric], "no_champion": "pass"}}]
    )
    model = project.build(kind="model", report=None)
    project.upload(model, b'{"auc": 0.9}', kind="metrics")
    request = project.request(model)
    gate = get_gate(project, request, "better")
    assert (gate["outcome"], gate["applicable"]) == ("pass", applicable)
    assert ("unchecked_item" in project.get_risks(request)) != applicable


def test_authors_of_a_rollback_are_not_called_known(project):
    old = project.world.deployed(project.request(project.build(authors=[])))
    project.world.deployed(project.request(project.build()))
    project.activate(separation_of_duties={"unknown_authors": "block"})
    gate = get_gate(project, project.request(release=old.release, kind="rollback"), "known authors")
    assert (gate["outcome"], gate["applicable"]) == ("pass", False)
