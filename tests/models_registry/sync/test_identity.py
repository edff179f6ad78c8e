"""Only the approved version is deployed or gets an alias, not another one that reuses its name."""

import io
import json
from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.models import get_system_user
from common.leases import LeaseLost
from deployments.actions.set_target import TargetSpec, set_target
from deployments.runner.deploy import run_deployment
from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.actions.confirm_version import (
    abort_version_check,
    claim_version_check,
    finish_version_check,
)
from models_registry.models import AliasOrder, ModelVersion, Sync
from models_registry.models.problems import VersionProblem
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers import registry_sync
from models_registry.workers.pre_deployment_check import verify_model_versions
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.submit import submit
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.models_registry.scenario import register_trained_version

MODEL = "credit-risk"


@pytest.fixture
def scored(model_project, anna):
    """Import one model version and set up staging with manual deployments and no approvals."""
    admin = factories.admin()
    anna.model(MODEL)
    register_trained_version(anna)
    model_project.sync()
    model_project.staging = model_project.project.environments.get(name="staging")
    set_target(model_project.staging, TargetSpec(executor="manual"), by=factories.person("oskar"))
    activate_policy(model_project.staging, factories.policy("free", NO_APPROVALS_POLICY), by=admin)
    return model_project


@pytest.fixture
def queued(scored):
    """Return an approved change request that is queued for deployment."""
    version = scored.version(MODEL).artifact_version
    release = create_release(
        scored.project, version="1", artifact_versions=[version.pk], by=factories.admin()
    )
    request = submit(release, scored.staging, reason="now", by=factories.person("priya"))
    assert request.state == "queued", request.blocking
    return request


def add_metrics(version, f1):
    """Upload evaluation metrics for the version."""
    report = io.BytesIO(json.dumps({"f1": f1}).encode())
    add_evidence(version, kind="metrics", stream=report, by=factories.admin())


def deploy(request):
    """Run the deployment as a worker would, and return the reloaded request."""
    run_deployment(request.number, worker="celery@one")
    request.refresh_from_db()
    return request


def test_unchanged_version_is_deployed(queued):
    assert deploy(queued).state == "deploying"
    assert ModelVersion.objects.get().confirmed_at is not None


@pytest.mark.reasons("model_unavailable")
def test_version_deleted_after_approval_is_not_deployed(queued, anna):
    anna.delete_version(MODEL, 1)
    request = deploy(queued)
    assert request.state == "blocked"
    assert request.blocking == [
        (
            f"MLflow has no version 1 of {MODEL} any more. "
            "Create a release with a version that exists in the registry."
        )
    ]
    assert not request.deployments.exists()


def test_different_version_with_same_name_and_number_is_not_deployed(queued, anna):
    anna.delete_model(MODEL)
    anna.model(MODEL)
    assert register_trained_version(anna) == 1
    request = deploy(queued)
    assert request.state == "blocked"
    assert "another one has its name now" in request.blocking[0]


def test_renamed_model_is_deployed(queued, anna):
    anna.rename(MODEL, "credit-scoring")
    assert deploy(queued).state == "deploying"


def test_files_overwritten_after_approval_are_not_deployed(queued, scored, anna):
    source = scored.version(MODEL).source.removeprefix("mlflow-artifacts:/")
    anna.file(f"{source}/model.skops", b"other weights")
    request = deploy(queued)
    assert request.state == "blocked"
    assert "changed after import. Changed: model.skops." in request.blocking[0]


@pytest.mark.parametrize("fault", ["deleted", "store error", "forbidden"])
def test_unreadable_files_block_the_deployment_until_they_are_back(queued, fake_mlflow, fault):
    files = dict(fake_mlflow.files)
    if fault == "deleted":
        fake_mlflow.files.clear()
    else:
        response = (500 if fault == "store error" else 403, b"", "text/plain")
        fake_mlflow.faults.append(lambda call, params: response if call == "file" else None)
    request = deploy(queued)
    assert request.state == "blocked"
    assert request.blocking[0].startswith(
        f"The files of {MODEL} 1 changed after import. Missing: MLmodel,"
        if fault == "deleted"
        else f"Cannot verify the files of {MODEL} 1."
    )
    assert ("Gatehouse tries again" in request.blocking[0]) == (fault != "deleted")
    assert not request.deployments.exists()

    fake_mlflow.faults.clear()
    fake_mlflow.files.update(files)
    age = timedelta(minutes=61 if fault == "deleted" else 2)
    ModelVersion.objects.update(confirmed_at=timezone.now() - age)
    verify_model_versions(ModelVersion.objects.due_for_recheck())
    assert reevaluate(request.number, by=get_system_user()).state == "queued"


def test_version_with_failing_evidence_after_approval_is_not_deployed(scored):
    admin, version = factories.admin(), scored.version(MODEL).artifact_version
    gate = {"name": "quality", "evidence": "metrics", "expression": "evidence.f1 >= 0.8"}
    activate_policy(
        scored.staging,
        factories.policy("strict", {**NO_APPROVALS_POLICY, "gates": [gate]}),
        by=admin,
    )
    add_metrics(version, 0.9)
    release = create_release(
        scored.project, version="2", artifact_versions=[version.pk], by=factories.admin()
    )
    request = submit(release, scored.staging, reason="now", by=factories.person("priya"))
    refresh_due_metrics(scored.registry.pk)
    assert reevaluate(request.number, by=factories.admin()).state == "queued"
    add_metrics(version, 0.4)
    assert deploy(request).state == "blocked"


def test_deletion_found_by_sync_blocks_queued_request(queued, scored, anna):
    anna.delete_version(MODEL, 1)
    scored.sync()
    reevaluate(queued.number, by=get_system_user())
    queued.refresh_from_db()
    assert queued.state == "blocked"
    assert "was deleted in MLflow" in queued.blocking[0]


def test_recent_sync_allows_deployment_while_mlflow_is_unavailable(queued, fake_mlflow):
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    assert deploy(queued).state == "deploying"


@pytest.mark.reasons("registry_unavailable")
def test_deployment_waits_when_mlflow_has_been_unavailable_too_long(queued, fake_mlflow):
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    Sync.objects.update(succeeded_at=timezone.now() - timedelta(hours=1))
    request = deploy(queued)
    assert request.state == "scheduled"
    assert f"cannot verify that {MODEL} 1 is still" in request.held_by[0]


def test_disabled_registry_is_not_checked_and_does_not_block(queued, scored, fake_mlflow):
    scored.change(is_active=False)
    Sync.objects.update(succeeded_at=timezone.now() - timedelta(hours=1))
    fake_mlflow.calls.clear()
    assert deploy(queued).state == "deploying"
    assert fake_mlflow.calls == []


def test_only_one_worker_checks_the_files(queued):
    later = timezone.now() + timedelta(minutes=1)
    ModelVersion.objects.update(confirming_until=later)
    assert deploy(queued).state == "queued"


def test_stale_worker_cannot_end_its_successors_check(scored):
    version = ModelVersion.objects.get()
    late = claim_version_check(version.pk)
    ModelVersion.objects.update(confirming_until=timezone.now())
    successor = claim_version_check(version.pk)
    abort_version_check(late)
    with pytest.raises(LeaseLost):
        finish_version_check(late, "Outdated.")
    version.refresh_from_db()
    assert (version.confirming_until, version.mismatch) == (successor.confirming_until, "")


def apply_alias_updates(model_project, fake_mlflow):
    """Apply pending alias updates and return the model's aliases in MLflow."""
    AliasOrder.objects.update(try_at=timezone.now())
    registry_sync.apply_pending_alias_updates(model_project.registry.pk)
    return fake_mlflow.models[MODEL]["aliases"]


def test_alias_is_not_set_on_different_version_with_same_name(queued, scored, anna, fake_mlflow):
    queue_alias_updates(scored.staging, queued.release_id, change_request=queued.number)
    anna.delete_model(MODEL)
    anna.model(MODEL)
    register_trained_version(anna)
    assert apply_alias_updates(scored, fake_mlflow) == {}
    order = AliasOrder.objects.get()
    assert order.state == "refused"
    assert "another one has its name now" in order.sentence


def test_quarantined_version_gets_alias_only_after_quarantine_is_removed(
    queued, scored, fake_mlflow
):
    queue_alias_updates(scored.staging, queued.release_id, change_request=queued.number)
    sofia = factories.person("sofia")
    quarantine = add_quarantine(
        scored.version(MODEL).artifact_version, reason="It leaks.", by=sofia
    )
    assert apply_alias_updates(scored, fake_mlflow) == {}
    remove_quarantine(quarantine, reason="It does not.", by=sofia)
    assert apply_alias_updates(scored, fake_mlflow) == {"staging": 1}


@pytest.mark.parametrize(
    ("legacy_message", "integrity"),
    [
        ("", "unknown"),
        ("Cannot verify the files of it.", "unknown"),
        ("The files changed.", "different"),
    ],
)
def test_code_decides_unless_an_older_process_replaced_the_message(
    scored, legacy_message, integrity
):
    version = claim_version_check(ModelVersion.objects.get().pk)
    finish_version_check(version, "Reworded.", problem=VersionProblem.UNREADABLE_FILES)
    ModelVersion.objects.update(confirmed_at=timezone.now() - timedelta(minutes=2))
    if legacy_message:
        ModelVersion.objects.update(mismatch=legacy_message)

    assert ModelVersion.objects.get().integrity == integrity
    assert ModelVersion.objects.due_for_recheck().exists() == (integrity == "unknown")


def test_outage_from_before_the_upgrade_is_retried(scored):
    checked_at = timezone.now() - timedelta(minutes=2)
    ModelVersion.objects.update(
        problems={}, mismatch="Cannot verify the files of it.", confirmed_at=checked_at
    )
    assert ModelVersion.objects.due_for_recheck().get().integrity == "unknown"
