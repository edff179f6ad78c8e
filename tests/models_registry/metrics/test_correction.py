"""Versions that 0.4.0 imported are read again."""

from datetime import timedelta

import pytest
from django.utils import timezone

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from audit.models import Event
from models_registry.models import Finding, ModelVersion
from releases.models import ChangeRequest
from tests.models_registry.metrics.scenario import comparison_gate, store_as_released

pytestmark = pytest.mark.integration


@pytest.fixture
def team(make_team):
    return make_team(comparison_gate(min_absolute_change="0"))


def find_exceptions(name="models-still-pass"):
    results = run_checks([get_all_checks()[name]], ControlScope(projects=("orders",)), whole=True)
    return [row.why for row in results[name].shown]


def submit_as_released(team, version, accuracy):
    request = team.request(version.artifact_version)
    ChangeRequest.objects.update(needs_current_metrics=False)
    store_as_released(version, accuracy)
    return team.refresh(request)


def ship_as_released(team, version, accuracy):
    request = submit_as_released(team, version, accuracy)
    ModelVersion.objects.update(metrics_checked_at=timezone.now() + timedelta(days=1))
    team.ship(request)
    ModelVersion.objects.update(metrics_checked_at=None, registered_at=None)


@pytest.mark.parametrize(
    ("actual", "state"), [(0.93, "queued"), (0.9, "awaiting_approval"), (0.476, "blocked")]
)
def test_approval_stays_valid_unless_the_value_changes(team, actual, state):
    version = team.train(actual)
    request = submit_as_released(team, version, 0.93)
    team.approve(request, team.ben)
    assert team.poll(request).state == state
    team.poll()
    earlier = version.earlier_metrics.get()
    assert (earlier.is_corrected, earlier.metrics[0]["value"]) == (True, 0.93)
    assert ModelVersion.objects.get().snapshot_digest == version.snapshot_digest
    assert Event.objects.filter(type="models_registry.metrics_corrected").count() == 1


def test_deployed_model_that_would_not_have_passed_gets_one_finding(team):
    deployed, unused = team.train(0.476), team.train(0.5)
    store_as_released(unused, 0.93)
    ship_as_released(team, deployed, 0.93)
    team.poll()
    assert not unused.earlier_metrics.exists()
    assert "is 0.5" in team.submit(unused).blocking[0]
    team.evaluate(deployed, 1, key="loss")
    team.poll()
    finding = Finding.objects.get()
    assert (finding.kind, finding.severity, finding.version) == (
        "fails_gates",
        "critical",
        deployed,
    )
    assert "is 0.476, the requirement is at least 0.8" in finding.sentence
    assert find_exceptions() == [finding.sentence]
    team.evaluate(deployed, 0.9)
    team.poll()
    assert not Finding.objects.open().exists()
    assert find_exceptions() == []


@pytest.mark.parametrize(("previous", "count"), [(0.85, 0), (0.95, 1)])
def test_deployed_model_is_compared_with_its_corrected_predecessor(team, previous, count):
    ship_as_released(team, team.train(previous), 0.92)
    ship_as_released(team, team.train(0.9), 0.93)
    team.poll()
    assert Finding.objects.filter(kind="fails_gates").count() == count


@pytest.mark.reasons("metric_warning")
def test_correction_waits_until_the_logged_model_is_readable(team, fake_mlflow):
    version = team.train()
    request = submit_as_released(team, version, 0.93)
    hidden, fake_mlflow.logged_models = fake_mlflow.logged_models, {}
    assert "unknown_metrics" in [risk["code"] for risk in team.poll(request).risks]
    fake_mlflow.logged_models = hidden
    assert "No value was reported" in team.poll(request).blocking[0]
