"""Reports that monitor a model in production never replace or stand in for its evaluation."""

from dataclasses import replace
from itertools import pairwise

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange, Environment
from deployments.models import Deployment, DeploymentState
from integrations.monitoring.actions.rules import create_rule, update_rule
from integrations.monitoring.spec import RuleSpec
from releases.actions.reevaluate import reevaluate
from releases.evidence.replacement import UploadMetadata
from releases.model_review.comparison.pages import compare_in_environment
from releases.models import Evidence
from releases.tasks import index_reports
from report_formats.errors import EvidenceRefused
from tests.releases.model_review.test_comparison import (
    gate_of,
    mark_deployed,
    model,
    request_with_gates,
)
from tests.support.state_history import forget_history

LIVE = {"environment": "staging", "auc": 0.759}
FLAG = "it no longer uses production monitoring reports"
FLOOR = {"name": "floor", "evidence": "metrics", "expression": "evidence.auc >= 0.77"}


@pytest.fixture
def scene(scene):
    """The helpers deploy to staging, so it gets the production tier."""
    Environment.objects.filter(pk=scene.staging.pk).update(tier="production")
    scene.staging.refresh_from_db()
    return scene


def deploy_champion(scene, auc=0.781):
    champion = model(scene, auc)
    mark_deployed(scene, champion)
    return champion


def add_rule(scene, report="", **settings):
    settings |= {"name": "floor", "artifact": "credit", "metric": "auc", "minimum": 0.5}
    return create_rule(scene.staging, RuleSpec(report=report, **settings), by=scene.admin)


def get_auc_row(challenger):
    [row] = compare_in_environment(challenger, "staging").panel.metrics
    return row


@pytest.mark.parametrize(
    ("document", "name", "rule"),
    [
        (LIVE, "", None),
        (LIVE, "hourly", None),
        ({**LIVE, "environment": " Staging"}, "", None),
        ({"auc": 0.759}, "staging", None),
        ({"auc": 0.759}, "hourly", "hourly"),
        ({"auc": 0.759}, "", ""),
    ],
)
def test_the_champion_keeps_its_evaluation(scene, document, name, rule):
    champion = deploy_champion(scene)
    if rule is not None:
        add_rule(scene, rule)
    first = scene.evidence(champion, {**document, "auc": 0.76}, name=name)
    second = scene.evidence(champion, document, name=name)
    assert list(Evidence.objects.filter(replaced_by__isnull=False)) == [first]
    assert second.is_monitoring
    challenger = model(scene, 0.785)
    assert get_auc_row(challenger).champion == "0.781"
    assert gate_of(request_with_gates(scene, challenger)).outcome == "fail"


@pytest.mark.parametrize(("evaluated", "live", "passes"), [(0.781, 0.5, True), (None, 0.9, False)])
def test_gates_do_not_read_monitoring_reports(scene, evaluated, live, passes):
    champion = deploy_champion(scene, evaluated)
    scene.evidence(champion, {**LIVE, "auc": live})
    scene.use_policy(scene.production, name="floor", gates=[FLOOR], approvals=[])
    request = scene.request(scene.release(champion, tested=False), scene.production)
    assert (gate_of(request, "floor").outcome == "pass") is passes


def test_a_monitoring_report_cannot_withdraw_an_evaluation(scene):
    champion = deploy_champion(scene)
    upload = UploadMetadata(replaces=[champion.evidence.get().pk])
    with pytest.raises(EvidenceRefused):
        scene.evidence(champion, LIVE, upload=upload)


def test_a_rule_cannot_hide_the_rerun_of_an_evaluation(scene):
    champion = model(scene)
    scene.evidence(champion, {"auc": 0.781}, name="holdout")
    mark_deployed(scene, champion)
    add_rule(scene, "holdout")
    assert not scene.evidence(champion, {"auc": 0.6}, name="holdout").is_monitoring
    assert get_auc_row(model(scene, 0.8)).champion == "0.6"


@pytest.mark.parametrize(
    ("rule", "dataset", "is_monitoring"),
    [("", "2026-09", False), ("", "live", True), ("hourly", "2026-09", True)],
)
def test_a_rule_for_any_name_cannot_hide_an_evaluation_on_the_same_dataset(
    scene, rule, dataset, is_monitoring
):
    champion = model(scene)
    scene.evidence(champion, {"auc": 0.781, "dataset": "2026-09"})
    mark_deployed(scene, champion)
    add_rule(scene, rule)
    report = scene.evidence(champion, {"auc": 0.6, "dataset": dataset}, name=rule)
    assert report.is_monitoring is is_monitoring
    assert get_auc_row(model(scene, 0.8)).champion == ("0.781" if is_monitoring else "0.6")


@pytest.mark.parametrize("protected", ["staging", "production"])
def test_a_rule_hides_reports_from_gates_only_once_it_is_confirmed(scene, protected):
    champion = deploy_champion(scene)
    Environment.objects.filter(pk=getattr(scene, protected).pk).update(protected=True)
    rule = add_rule(scene, "bias", reaction="rollback")

    def tighten(minimum):
        update_rule(rule, replace(RuleSpec.from_rule(rule), minimum=minimum), by=scene.admin)

    def is_hidden(auc):
        return scene.evidence(champion, {"auc": auc}, name="bias").is_monitoring

    assert not is_hidden(0.6)
    tighten(0.55)
    assert not is_hidden(0.61)
    approve_config_change(
        ConfigChange.objects.pending().get(), by=scene.person("second", "project-admin")
    )
    assert is_hidden(0.62)
    tighten(0.56)
    assert is_hidden(0.63)


def test_a_report_during_the_rollout_does_not_replace_the_evaluation(scene):
    champion = model(scene, 0.781)
    rollout = Deployment.objects.filter(pk=mark_deployed(scene, champion).pk)
    rollout.update(state=DeploymentState.RUNNING, finished_at=None)
    forget_history()
    assert scene.evidence(champion, LIVE).is_monitoring
    rollout.update(state=DeploymentState.SUCCEEDED, finished_at=timezone.now())
    assert get_auc_row(model(scene, 0.8)).champion == "0.781"


def test_other_reports_are_not_monitoring_reports(scene):
    champion, image = deploy_champion(scene), scene.version()
    mark_deployed(scene, image)
    reports = [
        scene.evidence(champion, {"auc": 0.79}),
        scene.evidence(champion, {**LIVE, "environment": "production"}),
        scene.evidence(champion, {**LIVE, "environment": {"python": "3.11"}}),
        scene.evidence(model(scene), LIVE),
        scene.evidence(image, LIVE),
    ]
    assert [report.is_monitoring for report in reports] == [False] * 5


def test_each_figure_names_its_source_and_dataset(scene):
    deploy_champion(scene)
    challenger = model(scene)
    scene.evidence(
        challenger, {"auc": 0.8, "dataset": "2026-09", "environment": "test"}, name="holdout"
    )
    assert get_auc_row(challenger).notes == [
        "other version: metrics report, dataset not stated",
        "this version: metrics report holdout from test, dataset 2026-09",
    ]


@pytest.mark.parametrize("was_evaluated_again", [False, True])
@pytest.mark.reasons("changed_comparison")
def test_reports_of_an_earlier_version_are_separated(scene, client, was_evaluated_again):
    champion = deploy_champion(scene)
    chain = [champion.evidence.get(), *(scene.evidence(champion, LIVE) for _ in range(2))]
    chain += [scene.evidence(champion, {"auc": 0.782})] if was_evaluated_again else []
    scene.evidence(scene.version(), {"coverage": 80})
    for earlier, later in pairwise(chain):
        Evidence.objects.filter(pk=earlier.pk).update(replaced_by=later)
    challenger = model(scene, 0.785)
    Evidence.objects.update(is_monitoring=None)
    request = request_with_gates(scene, challenger)
    assert (gate_of(request).outcome == "pass") is not was_evaluated_again

    index_reports()
    index_reports()
    reevaluate(request.pk, by=scene.admin)
    assert gate_of(request).outcome == "fail"
    evaluation = champion.evidence.current().without_monitoring().get()
    assert evaluation == chain[-1 if was_evaluated_again else 0]
    assert not Evidence.objects.filter(is_monitoring=None).exists()
    assert Event.objects.filter(type="releases.reports_reclassified").count() == 1
    client.force_login(scene.admin)
    assert FLAG in client.get(f"/change-requests/{request.label}/").text
    later = request_with_gates(scene, model(scene, 0.8))
    assert FLAG not in client.get(f"/change-requests/{later.label}/").text
