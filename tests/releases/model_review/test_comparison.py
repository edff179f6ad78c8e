"""Champion and challenger comparison, using the database."""

import json
from datetime import timedelta
from decimal import Decimal

import pytest
from django.utils import timezone

from deployments.lifecycle.state_history import record_history
from deployments.models import Deployment, DeploymentState
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.display.metric_names import get_metric_direction
from models_registry.models import DigestBasis, Intake, ModelVersion, RegisteredModel, Registry
from releases.actions.reevaluate import reevaluate
from releases.gates.measurements import MetricMeasurement
from releases.model_review.comparison.champion import load_champions
from releases.model_review.comparison.comparison import (
    MetricChange,
    MetricComparisonRow,
    compare_versions,
)
from releases.model_review.comparison.metric_rows import build_metric_rows
from releases.model_review.comparison.pages import compare_in_environment
from releases.model_review.comparison.panel import build_comparison_panel
from releases.model_review.comparison.version_data import load_version_data

COMPARE = {
    "name": "champion",
    "applies_to": {"kinds": ["model"]},
    "compare": {
        "metrics": [{"metric": "auc", "greater_is_better": True, "min_absolute_change": "0.01"}],
        "no_champion": "pass",
    },
}


def model(scene, auc=None, *, artifact="credit", slices=(), **record):
    """Create a model version. ``record`` holds the fields of its MLflow record."""
    version = scene.version(artifact, kind="model")
    if auc is not None:
        scene.evidence(version, {"auc": auc})
    if slices:
        document = {
            "schema": "gatehouse.fairness/v1",
            "slices": [
                {"attribute": "age", "value": value, "n": 500, "metrics": {"selection_rate": rate}}
                for value, rate in slices
            ],
        }
        scene.evidence(version, json.dumps(document).encode(), kind="fairness")
    if record:
        add_registry_record(scene, version, **record)
    return version


def add_registry_record(scene, version, **record):
    registry = Registry.objects.filter(project=scene.project).first() or create_registry(
        scene.project,
        "main",
        RegistrySpec(tracking_url="https://mlflow.example.com"),
        by=scene.admin,
    )
    registered_model, _ = RegisteredModel.objects.get_or_create(
        registry=registry, artifact=version.artifact, name=version.artifact.name
    )
    fields = {"files": [], "digest_basis": DigestBasis.RECORD, **record}
    return ModelVersion.objects.create(  # no audit event needed: only the test reads it
        model=registered_model,
        number=scene.count,
        artifact_version=version,
        intake=Intake.COMPLETE,
        snapshot_digest=f"sha256:{scene.count:064}",
        confirmed_at=timezone.now(),
        **fields,
    )


def mark_deployed(scene, *versions, release=None):
    """Mark the versions as deployed to staging."""
    environment = scene.staging
    scene.use_policy(environment, gates=[], approvals=[])
    request = scene.request(release or scene.release(*versions, tested=False), environment)
    deployment = Deployment.objects.create(
        change_request=request,
        environment=environment,
        state=DeploymentState.SUCCEEDED,
        finished_at=timezone.now(),
        give_up_at=timezone.now(),
        lease_until=timezone.now(),
    )
    request.state, request.deployed_at = "deployed", timezone.now()
    request.save()
    record_history(environment.pk)
    return deployment


def gate_of(request, name="champion"):
    return request.gate_results.get(name=name)


def request_with_gates(scene, version, *gates, **options):
    scene.use_policy(scene.staging, gates=list(gates or [COMPARE]), approvals=[])
    return scene.request(scene.release(version, tested=False), **options)


def test_champion_is_last_deployed_version_of_the_artifact(scene):
    old, new = model(scene), model(scene)
    mark_deployed(scene, old)
    last = mark_deployed(scene, new)
    mark_deployed(scene, scene.version("api"))
    environment_ids = [scene.staging.pk, scene.production.pk]
    champions = load_champions(environment_ids, [old.artifact_id])
    assert {key: champion.version for key, champion in champions.items()} == {
        (scene.staging.pk, old.artifact_id): new
    }
    before = load_champions(environment_ids, [old.artifact_id], before=last.pk)
    assert [champion.version for champion in before.values()] == [old]


def test_finding_champions_takes_one_query(scene, django_assert_num_queries):
    versions = [model(scene, artifact=f"model-{n}") for n in range(4)]
    mark_deployed(scene, *versions)
    with django_assert_num_queries(1):
        load_champions([scene.staging.pk], {version.artifact_id for version in versions})


def test_insufficient_improvement_is_blocked(scene):
    mark_deployed(scene, model(scene, 0.8))
    request = request_with_gates(scene, model(scene, 0.805))
    result = gate_of(request)
    assert request.state == "blocked"
    assert result.outcome == "fail"
    assert "credit 1.1.0 has 0.8; required: better by at least 0.01." in result.detail
    assert result.satisfied_by == "Use a version whose auc is at least 0.81."
    assert result.evidence.kind == "metrics"


def test_first_version_passes_if_policy_allows(scene):
    request = request_with_gates(scene, model(scene, 0.5))
    assert gate_of(request).outcome == "pass"


def test_deployed_version_is_not_compared_with_itself(scene):
    version = model(scene, 0.8)
    mark_deployed(scene, version)
    request = request_with_gates(scene, version)
    assert gate_of(request).outcome == "pass"
    assert "already deployed in staging" in gate_of(request).detail


def test_rollback_is_not_compared_with_champion(scene):
    scene.use_policy(scene.staging, gates=[COMPARE], approvals=[])
    old = scene.release(model(scene, 0.7), tested=False)
    mark_deployed(scene, release=old)
    mark_deployed(scene, model(scene, 0.8))
    scene.use_policy(scene.staging, gates=[COMPARE], approvals=[])
    request = scene.request(old, kind="rollback")
    assert gate_of(request).outcome == "pass"


def test_expired_report_is_not_used(scene):
    mark_deployed(scene, model(scene, 0.8))
    version = model(scene)
    report = scene.evidence(version, {"auc": 0.9}, valid_until=timezone.now() + timedelta(hours=1))
    request = request_with_gates(scene, version)
    assert gate_of(request).outcome == "pass"
    assert request.check_again_at <= report.valid_until
    type(report).objects.update(valid_until=timezone.now())
    request = reevaluate(request.number, by=scene.admin)
    assert gate_of(request).outcome == "inconclusive"


def test_new_champion_changes_approval_statement(scene):
    """Approvals cover the comparison, so a new champion changes the approval statement."""
    mark_deployed(scene, model(scene, 0.7))
    version = model(scene, 0.9)
    request = request_with_gates(scene, version)
    entry = {gate["gate"]: gate for gate in request.statement.document["gates"]}["champion"]
    assert (
        len(entry["inputs"]) == 3
    )  # the challenger's report, the champion and the champion's report
    before = request.statement.digest
    mark_deployed(scene, model(scene, 0.71))
    scene.use_policy(scene.staging, gates=[COMPARE], approvals=[])
    request = reevaluate(request.number, by=scene.admin)
    entry = {gate["gate"]: gate for gate in request.statement.document["gates"]}["champion"]
    assert request.statement.digest != before
    assert entry["outcome"] == "pass"


def test_mlflow_metrics_and_slices_are_compared(scene):
    logged = [{"key": "auc", "value": 0.8}, {"key": "auc__age=young", "value": 0.7}]
    better = [{"key": "auc", "value": 0.82}, {"key": "auc__age=young", "value": 0.6}]
    mark_deployed(scene, model(scene, metrics=logged))
    result = compare_in_environment(with_project(scene, model(scene, metrics=better)))
    (whole,), (young,) = result.comparison.metrics, result.comparison.slices
    assert whole.change is MetricChange.BETTER
    assert (young.slice, young.change) == ("age=young", MetricChange.WORSE)
    assert young.challenger.source == "MLflow run"


def test_nan_is_displayed_and_blocks(scene):
    mark_deployed(scene, model(scene, 0.8))
    nan = [{"key": "auc", "value": None, "said": "NaN"}]
    version = model(scene, metrics=nan)
    assert compare_in_environment(with_project(scene, version)).panel.metrics[0].challenger == "NaN"
    first = mark_deployed(scene, model(scene, metrics=[{"key": "auc", "value": 0.8}]))
    assert first
    request = request_with_gates(scene, version)
    assert gate_of(request).outcome == "inconclusive"
    assert "is NaN in the MLflow run" in gate_of(request).detail


def test_changed_parameters_and_datasets_are_listed(scene):
    loans = {"name": "loans", "context": "training", "strength": "strong"}
    mark_deployed(
        scene,
        model(
            scene,
            parameters={"depth": "4", "seed": "1", "old": "x"},
            datasets=[{**loans, "digest": "md5:1"}],
        ),
    )
    version = model(
        scene,
        parameters={"depth": "5", "seed": "1", "new": "y"},
        datasets=[{**loans, "digest": "md5:2"}],
    )
    comparison = compare_in_environment(with_project(scene, version)).comparison
    assert {line.name: line.change for line in comparison.parameters} == {
        "depth": "changed", "seed": "unchanged", "old": "removed", "new": "added",
    }  # fmt: skip
    (data,) = comparison.data
    assert (data.change, data.old_digest, data.new_digest) == ("changed", "md5:1", "md5:2")


def test_reproducibility_gate_reads_mlflow_record(scene):
    gate = {"name": "again", "applies_to": {"kinds": ["model"]}, "reproducibility": {}}
    version = model(scene, 0.8, git_commit="5d1c" * 10, git_dirty=True, parameters={"seed": "1"})
    request = request_with_gates(scene, version, gate)
    result = gate_of(request, "again")
    assert result.outcome == "fail"
    assert "had uncommitted changes" in result.detail
    assert "Commit the changes and train again." in result.satisfied_by


@pytest.mark.reasons("unfair_model")
def test_fairness_gate_reads_fairness_report(scene):
    gate = {"name": "fair", "applies_to": {"kinds": ["model"]}, "fairness": {"min_n": 100}}
    fair = model(scene, slices=[("young", 0.4), ("old", 0.5)])
    unfair = model(scene, slices=[("young", 0.3), ("old", 0.5)])
    assert gate_of(request_with_gates(scene, fair, gate), "fair").outcome == "pass"
    failed = gate_of(request_with_gates(scene, unfair, gate), "fair")
    assert failed.outcome == "fail"
    assert failed.evidence.kind == "fairness"
    missing = gate_of(request_with_gates(scene, model(scene), gate), "fair")
    assert (missing.outcome, missing.satisfied_by) == (
        "inconclusive",
        "Upload a fairness report for credit 1.5.0 as evidence of kind fairness.",
    )


def test_inconclusive_report_is_read_if_policy_allows(scene):
    gate = {
        "name": "drift",
        "evidence": "evidently",
        "expression": "evidence.drift.share < 0.5",
        "on_inconclusive": "read",
    }
    metrics = [
        {
            "id": "m",
            "metric_name": "DriftedColumnsCount(drift_share=0.5)",
            "config": {"type": "evidently:metric_v2:DriftedColumnsCount", "drift_share": 0.5},
            "value": {"count": 1.0, "share": 0.25},
        }
    ]
    version = model(scene)
    scene.evidence(version, {"metrics": metrics, "tests": []}, kind="evidently")
    assert gate_of(request_with_gates(scene, version, gate), "drift").outcome == "pass"
    del gate["on_inconclusive"]
    reevaluated = request_with_gates(scene, model(scene), gate)
    assert gate_of(reevaluated, "drift").outcome == "inconclusive"
    scene.evidence(
        reevaluated.release.items.get().artifact_version,
        {"metrics": metrics, "tests": []},
        kind="evidently",
    )
    again = reevaluate(reevaluated.number, by=scene.admin)
    assert gate_of(again, "drift").outcome == "inconclusive"


def test_unchanged_metric_has_no_percentage():
    score = MetricMeasurement("auc", "", Decimal("0.8"), "MLflow")
    line = MetricComparisonRow(
        metric="auc", slice="", challenger=score, champion=score, greater_is_better=True
    )
    [row], _ = build_metric_rows([line])
    assert (row.difference, row.relative) == ("0", "")


def test_query_count_does_not_grow_with_models(scene, django_assert_num_queries):
    versions = [model(scene, 0.8, artifact=f"model-{n}", parameters={"a": "1"}) for n in range(4)]
    with django_assert_num_queries(2):
        version_data = load_version_data(versions, at=timezone.now())
    with django_assert_num_queries(0):
        for version in versions:
            build_comparison_panel(
                compare_versions(version_data[version.pk], None, None, None), "staging"
            )


@pytest.mark.parametrize(
    ("metric", "overrides", "direction"),
    [
        ("val_auc", {}, True),
        ("calibration.brier", {}, False),
        ("income", {}, None),
        ("auc", {"auc": False}, False),
    ],
)
def test_metric_direction_comes_from_policy_then_name(metric, overrides, direction):
    assert get_metric_direction(metric, overrides) is direction


def with_project(scene, version):
    version.artifact.project = scene.project
    return version


@pytest.mark.parametrize(
    ("challenger", "champion", "expected"),
    [("a", "b", True), ("a", "a", False), ("a", "", False), ("", "b", False), ("", "", False)],
)
def test_different_dataset_is_flagged_only_if_both_are_named(challenger, champion, expected):
    sides = [
        MetricMeasurement("auc", "", Decimal("0.8"), "MLflow run", dataset=dataset)
        for dataset in (challenger, champion)
    ]
    line = MetricComparisonRow(
        metric="auc", slice="", challenger=sides[0], champion=sides[1], greater_is_better=True
    )
    assert line.on_other_data is expected


def test_regression_is_a_risk_in_a_train_review(scene, client):
    mark_deployed(scene, model(scene, 0.8))
    request = request_with_gates(scene, model(scene, 0.7))
    client.force_login(scene.tom)
    response = client.get(f"/change-requests/{request.label}/risks/")
    assert "is worse than credit 1.1.0 in auc (0.7 against 0.8)." in response.text


def test_regression_is_a_risk_on_the_overview_and_a_table_under_its_gate(scene, client):
    mark_deployed(scene, model(scene, 0.8))
    request = request_with_gates(scene, model(scene, 0.7))
    client.force_login(scene.tom)
    response = client.get(f"/change-requests/{request.label}/")
    assert "is worse than credit 1.1.0 in auc (0.7 against 0.8)." in response.text
    [row] = response.context["gates"][0].metrics[-1:]
    assert (row.metric, row.actual, row.note) == ("auc", "0.7", "credit 1.1.0 has 0.8")
