"""The state machine with an alias target: the alias moves only while the oracle agrees."""

import os
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest
from django.utils import timezone

from deployments.actions.set_target import TargetSpec, set_target
from models_registry.models import ModelVersion, RegisteredModel, Registry, Sync
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.guarantees import oracle
from tests.guarantees.company import Company
from tests.guarantees.machine import GuaranteeMachine
from tests.guarantees.run import run_machine
from tests.models_registry.scenario import RegistryScenario
from tests.support.fake_mlflow import FakeMlflow, create_model, create_version


class AliasMachine(GuaranteeMachine):
    """MLflow rejects moves until ``finish_deployment``, so other steps happen during a deployment."""

    artifact_kind = "model"
    mlflow: FakeMlflow

    def query_ci_gate(self, number, run="probe"):
        """No pipeline deploys to this target."""
        return False

    def change_target(self, user):
        seconds = 3600 - next(self.sequence)
        self.edit(
            user, set_target, self.environment, TargetSpec(executor="alias", timeout_seconds=seconds),
            needs_review=self.ledger.is_protected, record=self.set("target", seconds),
        )  # fmt: skip

    def release_build(self, *args):
        """Register the version in MLflow too. An import would replace its label and author."""
        released = super().release_build(*args)
        version = released.version
        model, _ = RegisteredModel.objects.get_or_create(
            registry=Registry.objects.get(), name="api", defaults={"artifact": version.artifact}
        )
        remote = create_version(self.mlflow, {"name": "api", "source": "s3://api"})["model_version"]
        ModelVersion.objects.create(
            model=model,
            number=int(remote["version"]),
            artifact_version=version,
            intake="complete",
            digest_basis="record",
            source=remote["source"],
            registered_at=datetime.fromtimestamp(remote["creation_timestamp"] / 1000, UTC),
        )
        return released

    def finish_deployment(self, result):
        if (number := self.ledger.in_progress) is None:
            return
        aliases = self.mlflow.models["api"]["aliases"]
        before = dict(aliases)
        self.mlflow.alias_status = 200 if result == "succeeded" else 403
        deployment = turn(ChangeRequest.objects.get(pk=number))
        self.mlflow.alias_status = 503
        if aliases != before:
            self.clearances["moved"] += 1
            self.check(oracle.find_violations(self.ledger, number), f"CR-{number} moved the alias")
        assert deployment.is_finished, list(deployment.steps.values_list("sentence"))
        self.clearances[deployment.state] += 1
        self.ledger.in_progress, self.ledger.requests[number].is_closed = None, True
        if deployment.state == "succeeded":
            self.ledger.record_success(self.ledger.requests[number])
        self.ledger.now += timedelta(minutes=10)

    def start_worker(self, number):
        """Remove the alias, so that even a redeployment has to move it and stays in progress."""
        if self.ledger.in_progress is None:
            self.mlflow.models["api"]["aliases"].clear()
        return super().start_worker(number)


@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="Takes minutes:  make drills")
@pytest.mark.timeout(1800)
def test_no_action_sequence_allows_an_uncleared_move(db, settings, request):
    company, counts, mlflow = Company(), Counter(), FakeMlflow()
    request.addfinalizer(mlflow.stop)
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]

    def reject_moves(call, params):
        is_rejected = call == "registered-models/alias" and mlflow.alias_status != 200
        return (mlflow.alias_status, b"{}") if is_rejected else None

    mlflow.alias_status = 503
    mlflow.faults.append(reject_moves)
    RegistryScenario.make(mlflow.url, company.project).sync()
    Sync.objects.update(succeeded_at=timezone.now() + timedelta(days=3650))  # no sync runs later
    create_model(mlflow, {"name": "api"})
    set_target(company.environment, TargetSpec(executor="alias"), by=factories.admin())
    start = datetime.now(UTC) + timedelta(minutes=1)

    def create_machine():
        mlflow.models["api"]["aliases"].clear()
        machine = AliasMachine(company, start, counts)
        machine.mlflow = mlflow
        return machine

    run_machine(create_machine, runs=1)
    assert counts["moved"], counts
