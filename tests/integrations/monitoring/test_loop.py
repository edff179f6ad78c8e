"""From a drift report to a retrained, deployed model. MLflow and the training tool are fakes."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.update_environment import update_environment
from integrations.alerts.models import Signal
from integrations.alerts.triggering import find_triggering_findings
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.models import Finding, RetrainingRequest
from releases.actions.reject import reject
from releases.errors import SelfApproval
from releases.models import ChangeRequest
from tests import factories
from tests.guarantees.inputs.responsibility import is_excluded, shows_responsibility
from tests.integrations.monitoring.scenario import MonitoredSite, finish, pass_time, run_workers
from tests.integrations.monitoring.test_checks import EVIDENTLY
from tests.models_registry.conftest import add_retraining, anna, fake_mlflow, tokens  # noqa: F401 -- fixtures
from tests.models_registry.retraining.test_version_linking import approve_as
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.releases.scenario import ENGINEERING

RETRAIN = {"reaction": "retraining", "open_change_request": True}


class Loop(MonitoredSite):
    def retrain(self):
        """Start the requested run, and register its version as a training pipeline does."""
        request = self.training.process(RetrainingRequest.objects.get())
        assert request.state == "triggered"
        tags = {RETRAINING_TAG: request.own_id}
        register_trained_version(self.writer, "credit", tags=tags, user="tom@example.com")
        self.model_project.sync()
        run_workers()
        return ChangeRequest.objects.exclude(state="deployed").first()

    def require_approval(self):
        self.scenario.policy("one-approval", approvals=[ENGINEERING])

    def protect(self):
        update_environment(self.scenario.staging, protected=True, by=factories.admin())


@pytest.fixture
def loop(cached_scenario, fake_mlflow, anna, add_retraining):  # noqa: F811 -- fixtures
    cached_scenario.set_executor("manual")
    loop = Loop(cached_scenario)
    loop.writer, loop.model_project = (
        anna,
        RegistryScenario.make(fake_mlflow.url, cached_scenario.project),
    )
    anna.model("credit")
    register_trained_version(anna, "credit")
    loop.model_project.sync()
    loop.training = add_retraining("webhook", loop.model_project.model("credit"))
    loop.deploy(loop.model_project.version("credit").artifact_version)
    return loop


@shows_responsibility("submit_retrained_version")
def test_drift_report_leads_to_a_deployed_model(loop, client):
    loop.require_approval()
    loop.protect()
    loop.add_rule(evidence="evidently", metric="drift.share", minimum=None, maximum=0.3, **RETRAIN)
    loop.report(EVIDENTLY, "evidently")
    finding, request = Finding.objects.get(), loop.retrain()
    assert (request.state, request.requested_by.kind) == ("awaiting_approval", "system")
    version = request.release.artifact_versions.get()
    assert find_triggering_findings([version.pk, loop.version.pk]) == {version.pk: finding}
    client.force_login(factories.person("priya"))
    assert request.label in client.get(f"/findings/{finding.pk}/").text
    assert "was retrained because of" in client.get(f"/change-requests/{request.label}/").text
    assert finding.sentence in client.get(f"/models/{loop.training.model.pk}/", follow=True).text
    with pytest.raises(SelfApproval):
        approve_as(request, "tom")
    assert is_excluded(loop.scenario.oskar, request)
    approve_as(request, "priya")
    finish(request)
    run_workers()
    finding.refresh_from_db()
    assert (finding.state, finding.comment) == (
        "settled",
        f"{request.label} deployed another version.",
    )


def test_rules_share_a_request_that_is_withdrawn_when_both_pass(loop):
    loop.require_approval()
    loop.add_rule(**RETRAIN)
    loop.add_rule(name="f1-floor", metric="f1", **RETRAIN)
    loop.report({"auc": 0.51, "f1": 0.4})
    request = loop.retrain()
    assert [alert.change_request for alert in Signal.objects.all()] == [request, request]
    for f1, state in ((0.4, "awaiting_approval"), (0.9, "withdrawn")):
        loop.report({"auc": 0.9, "f1": f1})
        request.refresh_from_db()
        assert request.state == state


def test_rejected_version_is_not_submitted_again(loop):
    loop.require_approval()
    loop.add_rule(**RETRAIN)
    loop.report({"auc": 0.51})
    request = loop.retrain()
    by = factories.person("priya")
    reject(request.number, statement_digest=request.statement.digest, comment="No.", by=by)
    pass_time(hours=1)
    assert (ChangeRequest.objects.count(), Finding.objects.open().count()) == (2, 1)


def test_protected_environment_without_approvals_gets_no_request(loop):
    loop.protect()
    loop.add_rule(**RETRAIN)
    loop.report({"auc": 0.51})
    assert loop.retrain() is None
    assert "can deploy without approval" in Signal.objects.get().consequence


def test_version_is_submitted_only_if_the_rule_says_so(loop):
    loop.add_rule(reaction="retraining")
    loop.report({"auc": 0.51})
    assert loop.retrain() is None


def test_retraining_is_requested_after_the_cooldown(loop):
    earlier = loop.training.start_run()
    register_trained_version(loop.writer, "credit", tags={RETRAINING_TAG: earlier.own_id})
    loop.model_project.sync()
    loop.add_rule(**RETRAIN)
    loop.report({"auc": 0.51})
    assert "cooldown" in Signal.objects.get().consequence
    RetrainingRequest.objects.update(called_at=timezone.now() - timedelta(hours=2))
    pass_time(hours=2)
    assert Signal.objects.get().retraining.state == "requested"
