"""An automatic reaction applies only to the alert's subject, and only while its cause lasts."""

import pytest
from django.utils import timezone

from catalog.models import Environment, get_system_user
from deployments.actions.start_report_only import start_report_only
from integrations.alerts.auto_response import react_to_alert
from integrations.alerts.models import Signal
from integrations.alerts.tasks import sweep
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.retraining_progress import claim_retraining, record_call_attempt
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.models import RegisteredModel, RetrainingRequest
from releases.actions.reevaluate import reevaluate
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import run
from tests.integrations.alerts.test_alerts import Monitor, alert
from tests.releases.scenario import SECURITY


def fire(monitor, fingerprint="f1", started=None, **labels):
    monitor.says(alert(fingerprint, started=started or timezone.now(), **labels))
    signal = Signal.objects.latest("pk")
    react_to_alert(signal.pk)
    signal.refresh_from_db()
    return signal


def resolve(monitor, signal):
    fingerprint = signal.key.partition("/")[0]
    monitor.says(alert(fingerprint, "resolved", started=signal.started_at))
    signal.refresh_from_db()
    assert signal.state == "closed"


def rollbacks():
    return list(ChangeRequest.objects.filter(kind="rollback"))


@pytest.fixture
def monitor(scenario):
    return Monitor(scenario, reaction="rollback")


def test_alert_from_before_the_hotfix_rolls_nothing_back(deploy, monitor):
    deploy()
    deploy()
    started = timezone.now()
    hotfix = deploy()
    assert f"before {hotfix.label} deployed" in fire(monitor, started=started).consequence
    assert f"when {hotfix.label} replaced it" in fire(monitor, "f2").consequence
    assert rollbacks() == []


@pytest.mark.parametrize("result", ["succeeded", "failed"])
def test_alert_during_a_deployment_is_not_blamed_on_the_previous_release(
    scenario, deploy, monitor, result
):
    deploy()
    deploy()
    request = scenario.request()
    run(request)
    signal = fire(monitor)
    assert f"Waiting for the deployment of {request.label}" in signal.consequence
    deploy(request=request, result=result)
    sweep()
    signal.refresh_from_db()
    assert (signal.is_due, rollbacks()) == (False, [])
    assert signal.consequence.startswith("No automatic reaction")


def test_alert_after_a_deployment_without_a_release_rolls_nothing_back(scenario, deploy, monitor):
    deploy()
    environment = deploy().environment
    Environment.objects.filter(pk=environment.pk).update(report_only=True)
    ci = factories.service_account(scenario.project).user
    start_report_only(environment, release="9.9", token="t" * 32, by=ci)
    assert "a version without a release was deployed after it" in fire(monitor).consequence
    assert rollbacks() == []


def test_rollback_applies_to_the_named_artifact_only(scenario, deploy, monitor):
    good = deploy()
    deploy(scenario.version("worker"))
    deploy()
    started = timezone.now()
    deploy(scenario.version("worker"))
    assert "gatehouse_artifact=web" in fire(monitor, gatehouse_artifact="web").consequence
    assert rollbacks() == []
    signal = fire(monitor, "f2", started, gatehouse_artifact="payments-api")
    assert signal.change_request.release == good.release


def test_rollback_does_not_undo_an_unrelated_deployment(scenario, deploy, monitor):
    deploy(scenario.version(), scenario.version("worker"))
    deploy()
    deploy(scenario.version("worker"))
    assert (
        "no earlier healthy release" in fire(monitor, gatehouse_artifact="payments-api").consequence
    )
    assert rollbacks() == []


def test_rollback_is_withdrawn_when_its_last_alert_ends(deploy, monitor):
    deploy()
    deploy()
    first, second = fire(monitor), fire(monitor, "f2")
    resolve(monitor, first)
    assert [request.state for request in rollbacks()] == ["queued"]
    resolve(monitor, second)
    [rollback] = rollbacks()
    assert (rollback.state, run(rollback)) == ("withdrawn", None)
    assert f"{rollback.label} was withdrawn" in second.consequence


def test_started_or_manual_rollback_outlives_the_alert(scenario, deploy, monitor):
    good, _ = deploy(), deploy()
    manual = scenario.request(release=good.release, kind="rollback")
    resolve(monitor, fire(monitor))
    deploy(request=manual, result="failed")
    signal = fire(monitor, "f2")
    run(signal.change_request)
    resolve(monitor, signal)
    assert [request.state for request in rollbacks()] == ["deploying", "failed"]


def test_waiting_rollback_is_superseded_by_a_hotfix(scenario, deploy, monitor):
    deploy()
    deploy()
    scenario.policy("on-call", rollback={"approvals": [SECURITY]})
    rollback = fire(monitor).change_request
    deploy()
    assert reevaluate(rollback.number, by=get_system_user()).state == "superseded"


@pytest.fixture
def trainer(scenario, deploy):
    """The registered model ``credit`` is deployed, and alerts request its retraining."""
    admin, credit = factories.admin(), scenario.model("credit")
    deploy(credit)
    spec = RegistrySpec(tracking_url="https://mlflow.example.com")
    registry = create_registry(scenario.project, "mlflow", spec, by=admin)
    RegisteredModel.objects.create(
        registry=registry, artifact=credit.artifact, name="credit", fingerprint="0"
    )
    tool = TriggerSpec(kind="webhook", address="https://train.example.com/", secret="payments.key")
    create_trigger(scenario.project, None, tool, by=admin)
    return Monitor(scenario, reaction="retraining")


def test_alert_about_another_model_retrains_nothing(scenario, deploy, trainer):
    fire(trainer, gatehouse_artifact="fraud")
    fire(trainer, "f2", model_name="fraud")
    deploy(scenario.model("fraud"))
    fire(trainer, "f3", gatehouse_artifact="fraud")
    assert "2 models are deployed" in fire(trainer, "f4").consequence
    assert not RetrainingRequest.objects.exists()
    assert fire(trainer, "f5", model_name="credit").retraining.model.name == "credit"


def test_alert_about_a_replaced_model_version_retrains_nothing(scenario, deploy, trainer):
    started = timezone.now()
    deploy(scenario.model("credit"))
    assert fire(trainer, started=started).retraining is None


@pytest.mark.parametrize(("called", "state"), [(False, "withdrawn"), (True, "requested")])
def test_retraining_is_withdrawn_if_the_alert_ends_before_the_call(trainer, called, state):
    signal = fire(trainer)
    if called:
        record_call_attempt(claim_retraining(signal.retraining_id, holder="one"), holder="one")
    resolve(trainer, signal)
    assert RetrainingRequest.objects.get().state == state


def test_waiting_retraining_is_withdrawn_when_the_model_is_replaced(scenario, deploy, trainer):
    fire(trainer)
    sweep()
    assert RetrainingRequest.objects.get().state == "requested"
    deploy(scenario.model("credit"))
    sweep()
    assert RetrainingRequest.objects.get().state == "withdrawn"
