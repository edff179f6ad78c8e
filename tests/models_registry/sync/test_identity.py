"""What is deployed, and gets an alias, is the version that was approved, and not what has its name now."""

import io
import json
from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.models import get_system_user
from common.leases import LeaseLost
from deployments.actions.set_target import TargetSpec, set_target
from deployments.runner.deploy import run_deployment
from models_registry.actions.confirm_version import (
    abort_version_check,
    claim_version_check,
    finish_version_check,
)
from models_registry.models import AliasOrder, ModelVersion, Sync
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers import registry_sync
from models_registry.workers.pre_deployment_check import verify_model_versions
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_policy import create_policy
from releases.actions.create_release import create_release
from releases.actions.publish_policy import publish_policy
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.save_policy_version import save_policy_version
from releases.actions.submit import submit
from tests import factories
from tests.deployments.scenario import NOBODY_SIGNS
from tests.models_registry.scenario import trained

MODEL = "credit-risk"


@pytest.fixture
def scored(lab, anna):
    """A model with one version, and staging, where nobody has to sign and people carry out."""
    admin = factories.admin()
    anna.model(MODEL)
    trained(anna)
    lab.sync()
    lab.staging = lab.project.environments.get(name="staging")
    set_target(lab.staging, TargetSpec(executor="manual"), by=factories.person("oskar"))
    draft = save_policy_version(
        create_policy(name="free", by=admin), document=NOBODY_SIGNS, by=admin
    )
    activate_policy(lab.staging, publish_policy(draft, by=admin), by=admin)
    return lab


@pytest.fixture
def queued(scored):
    """A change that is approved and about to begin."""
    version = scored.version(MODEL).artifact_version
    release = create_release(
        scored.project, version="1", artifact_versions=[version.pk], by=factories.admin()
    )
    request = submit(release, scored.staging, reason="now", by=factories.person("priya"))
    assert request.state == "queued", request.blocking
    return request


def measured(version, f1):
    """Somebody evaluated it."""
    report = io.BytesIO(json.dumps({"f1": f1}).encode())
    add_evidence(version, kind="metrics", stream=report, by=factories.admin())


def go(request):
    """What a worker does when its hour has come."""
    run_deployment(request.number, worker="celery@one")
    request.refresh_from_db()
    return request


def test_the_very_version_is_deployed(queued):
    assert go(queued).state == "deploying"
    assert ModelVersion.objects.get().confirmed_at is not None


def test_a_version_that_was_deleted_after_approval_is_not_deployed(queued, anna):
    anna.delete_version(MODEL, 1)
    request = go(queued)
    assert request.state == "blocked"
    assert request.blocking == [
        f"MLflow has no version 1 of {MODEL} any more. Seal a release with a version that is there."
    ]
    assert not request.deployments.exists()


def test_another_version_under_the_same_name_and_number_is_not_deployed(queued, anna):
    anna.delete_model(MODEL)
    anna.model(MODEL)
    assert trained(anna) == 1
    request = go(queued)
    assert request.state == "blocked"
    assert "another one has its name now" in request.blocking[0]


def test_a_model_that_was_only_renamed_is_deployed(queued, anna):
    anna.rename(MODEL, "credit-scoring")
    assert go(queued).state == "deploying"


def test_files_that_were_written_over_after_approval_are_not_deployed(queued, scored, anna):
    source = scored.version(MODEL).source.removeprefix("mlflow-artifacts:/")
    anna.file(f"{source}/model.skops", b"other weights")
    request = go(queued)
    assert request.state == "blocked"
    assert "were changed since it was taken in" in request.blocking[0]


@pytest.mark.parametrize("trouble", ["deleted", "store error", "forbidden"])
def test_unreadable_files_block_the_deployment_until_they_are_back(queued, standin, trouble):
    files = dict(standin.files)
    if trouble == "deleted":
        standin.files.clear()
    else:
        response = (500 if trouble == "store error" else 403, b"", "text/plain")
        standin.faults.append(lambda call, asked: response if call == "file" else None)
    request = go(queued)
    assert request.state == "blocked"
    assert request.blocking[0].startswith(f"Cannot verify the files of {MODEL} 1.")
    assert not request.deployments.exists()

    standin.faults.clear()
    standin.files.update(files)
    ModelVersion.objects.update(confirmed_at=timezone.now() - timedelta(minutes=2))
    verify_model_versions(ModelVersion.objects.due_for_recheck())
    assert reevaluate(request.number, by=get_system_user()).state == "queued"


def test_a_version_that_failed_new_evidence_after_approval_is_not_deployed(scored):
    admin, version = factories.admin(), scored.version(MODEL).artifact_version
    gate = {"name": "quality", "evidence": "metrics", "expression": "evidence.f1 >= 0.8"}
    strict = save_policy_version(
        create_policy(name="strict", by=admin), document={**NOBODY_SIGNS, "gates": [gate]}, by=admin
    )
    activate_policy(scored.staging, publish_policy(strict, by=admin), by=admin)
    measured(version, 0.9)
    release = create_release(
        scored.project, version="2", artifact_versions=[version.pk], by=factories.admin()
    )
    request = submit(release, scored.staging, reason="now", by=factories.person("priya"))
    assert request.state == "queued"
    measured(version, 0.4)
    assert go(request).state == "blocked"


def test_what_is_found_to_be_gone_by_the_comparison_stops_before_its_hour(queued, scored, anna):
    anna.delete_version(MODEL, 1)
    scored.sync()
    reevaluate(queued.number, by=get_system_user())
    queued.refresh_from_db()
    assert queued.state == "blocked"
    assert "was deleted in MLflow" in queued.blocking[0]


def test_while_mlflow_is_silent_its_last_word_counts_for_a_while(queued, standin):
    standin.faults.append(lambda call, asked: (503, b"", "text/plain"))
    assert go(queued).state == "deploying"


def test_while_nobody_has_heard_of_mlflow_for_long_nothing_begins(queued, standin):
    standin.faults.append(lambda call, asked: (503, b"", "text/plain"))
    Sync.objects.update(succeeded_at=timezone.now() - timedelta(hours=1))
    request = go(queued)
    assert request.state == "scheduled"
    assert f"nobody can tell whether {MODEL} 1 is still" in request.held_by[0]


def test_a_registry_that_is_switched_off_is_not_asked_and_holds_nothing(queued, scored, standin):
    scored.change(is_active=False)
    Sync.objects.update(succeeded_at=timezone.now() - timedelta(hours=1))
    standin.calls.clear()
    assert go(queued).state == "deploying"
    assert standin.calls == []


def test_two_workers_read_the_files_once(queued):
    later = timezone.now() + timedelta(minutes=1)
    ModelVersion.objects.update(confirming_until=later)
    assert go(queued).state == "queued"


def test_a_late_worker_does_not_end_its_successors_check(scored):
    version = ModelVersion.objects.get()
    late = claim_version_check(version.pk)
    ModelVersion.objects.update(confirming_until=timezone.now())
    successor = claim_version_check(version.pk)
    abort_version_check(late)
    with pytest.raises(LeaseLost):
        finish_version_check(late, "Outdated.")
    version.refresh_from_db()
    assert (version.confirming_until, version.mismatch) == (successor.confirming_until, "")


def aliases(lab, standin):
    """Set what waits, and return what MLflow shows."""
    AliasOrder.objects.update(try_at=timezone.now())
    registry_sync.set_waiting_aliases(lab.registry.pk)
    return standin.models[MODEL]["aliases"]


def test_an_alias_does_not_land_on_a_stranger(queued, scored, anna, standin):
    queue_alias_updates(scored.staging, queued.release_id, change_request=queued.number)
    anna.delete_model(MODEL)
    anna.model(MODEL)
    trained(anna)
    assert aliases(scored, standin) == {}
    order = AliasOrder.objects.get()
    assert order.state == "refused"
    assert "another one has its name now" in order.sentence


def test_what_is_barred_gets_no_alias_until_the_bar_is_lifted(queued, scored, standin):
    queue_alias_updates(scored.staging, queued.release_id, change_request=queued.number)
    sofia = factories.person("sofia")
    barred = add_quarantine(scored.version(MODEL).artifact_version, reason="It leaks.", by=sofia)
    assert aliases(scored, standin) == {}
    remove_quarantine(barred, reason="It does not.", by=sofia)
    assert aliases(scored, standin) == {"staging": 1}
