"""A retrained version is linked to its request and needs approval like any other version."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.set_target import TargetSpec, set_target
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.models import Finding, RetrainingRequest
from releases.actions.activate_policy import activate_policy
from releases.actions.approve import approve
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.errors import SelfApproval
from tests import factories
from tests.guarantees.inputs.responsibility import shows_responsibility
from tests.models_registry.retraining_scenario import get_event_descriptions, reload_request
from tests.models_registry.scenario import RegistryScenario, register_trained_version

TWO_APPROVALS_POLICY = {
    "schema": "gatehouse.policy/v1",
    "gates": [],
    "approvals": [
        {"name": "engineering", "title": "Engineering", "roles": ["developer"], "required": 1},
        {"name": "security", "title": "Security", "roles": ["security"], "required": 1},
    ],
    "separation_of_duties": {"unknown_authors": "allow"},
}


@pytest.fixture
def linked_retraining(model_project, anna, add_retraining):
    """Return a retraining scenario whose model exists in the fake MLflow server."""
    anna.model("credit-risk")
    model_project.sync()
    factories.member("dana", model_project.project, "developer")
    return add_retraining("webhook", model_project.model("credit-risk"))


def only_finding():
    return Finding.objects.get().sentence


@pytest.mark.parametrize("tagged", ["run", "version"])
def test_tagged_version_completes_request(tagged, linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    tag = {RETRAINING_TAG: request.own_id}
    if tagged == "run":
        register_trained_version(anna, tags=tag)
    else:
        anna.version("credit-risk", tags=[{"key": RETRAINING_TAG, "value": request.own_id}])
    model_project.sync()
    request = reload_request(request)
    assert (request.state, request.version) == ("returned", model_project.version("credit-risk"))
    assert get_event_descriptions(request)[-1] == (
        f"RETRAIN-{request.pk} of credit-risk produced credit-risk 1, which needs approval "
        "like any other version."
    )
    assert model_project.findings == []


def test_version_tag_set_later_links_request(linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    register_trained_version(anna)
    model_project.sync()
    assert reload_request(request).state == "triggered"
    anna.tag("credit-risk", 1, RETRAINING_TAG, request.own_id)
    model_project.sync()
    assert reload_request(request).version == model_project.version("credit-risk")
    anna.tag("credit-risk", 1, "reviewed", "yes")
    model_project.sync()
    assert model_project.findings == []


def test_run_tag_set_before_run_ends_links_request(linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    run_id = anna.run(finished=False)
    anna.version("credit-risk", run_id=run_id)
    model_project.sync()
    pair = {"key": RETRAINING_TAG, "value": request.own_id}
    anna.call("POST", "runs/log-batch", run_id=run_id, tags=[pair])
    anna.end(run_id)
    model_project.make_due()
    model_project.sync()
    assert reload_request(request).version == model_project.version("credit-risk")


def test_version_can_arrive_before_call_is_recorded(linked_retraining, model_project, anna):
    request = linked_retraining.request()
    register_trained_version(anna, tags={RETRAINING_TAG: request.own_id})
    model_project.sync()
    assert reload_request(request).state == "returned"
    linked_retraining.process(request)
    assert linked_retraining.tool.started == []


@pytest.mark.parametrize("state", ["failed", "expired"])
def test_late_version_is_still_linked(state, linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    RetrainingRequest.objects.update(state=state, ended_at=timezone.now())
    register_trained_version(anna, tags={RETRAINING_TAG: request.own_id})
    model_project.sync()
    assert reload_request(request).state == "returned"


@pytest.mark.parametrize(
    "request_id",
    ["gatehouse-00000000-0000-4000-8000-000000000000", "RETRAIN-1", "x" * 4000, "ünsinn\n<b>"],
)
def test_unknown_request_id_creates_finding(request_id, linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    register_trained_version(anna, tags={RETRAINING_TAG: request_id})
    model_project.sync()
    assert reload_request(request).state == "triggered"
    assert "but no request has that ID. The version was not linked." in only_finding()
    model_project.sync()
    assert len(model_project.findings) == 1  # The finding is not repeated.


def test_request_id_of_another_model_creates_finding(linked_retraining, model_project, anna):
    other = linked_retraining.start_run()
    anna.model("fraud")
    register_trained_version(anna, "fraud", tags={RETRAINING_TAG: other.own_id})
    model_project.sync()
    assert reload_request(other).state == "triggered"
    assert "but that request is for another model." in only_finding()


def test_second_project_with_the_same_model_gets_no_finding(linked_retraining, model_project, anna):
    second = RegistryScenario.make(
        model_project.registry.tracking_url, factories.staffed_project("second")
    )
    request = linked_retraining.start_run()
    register_trained_version(anna, tags={RETRAINING_TAG: request.own_id})
    second.sync()
    assert reload_request(request).state == "triggered"
    model_project.sync()
    assert reload_request(request).version.model == model_project.model("credit-risk")
    assert not Finding.objects.exists()


def test_version_older_than_request_is_not_linked(linked_retraining, model_project, anna):
    register_trained_version(anna)
    model_project.sync()
    request = linked_retraining.start_run()
    RetrainingRequest.objects.update(requested_at=timezone.now() + timedelta(hours=1))
    anna.tag("credit-risk", 1, RETRAINING_TAG, request.own_id)
    model_project.sync()
    assert reload_request(request).state == "triggered"
    assert f"was registered before RETRAIN-{request.pk} was created" in only_finding()


def test_request_is_linked_to_only_one_version(linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    for _ in range(2):
        register_trained_version(anna, tags={RETRAINING_TAG: request.own_id})
    model_project.sync()
    assert reload_request(request).version.number == 1
    assert "is already linked to another version" in only_finding()


def test_withdrawn_request_is_not_linked(linked_retraining, model_project, anna):
    request = linked_retraining.start_run()
    withdraw_retraining(request, comment="no", by=factories.admin())
    register_trained_version(anna, tags={RETRAINING_TAG: request.own_id})
    model_project.sync()
    assert reload_request(request).state == "withdrawn"
    assert "was withdrawn" in only_finding()


def submit_version(model_project, version):
    """Submit a change request that deploys the version to staging and needs two approvals."""
    admin, staging = factories.admin(), model_project.project.environments.get(name="staging")
    activate_policy(staging, factories.policy("two-sign", TWO_APPROVALS_POLICY), by=admin)
    set_target(staging, TargetSpec(executor="manual"), by=admin)
    release = create_release(
        model_project.project, version="2026.1", artifact_versions=[version.pk], by=admin
    )
    return submit(release, staging, reason="Trained again.", by=factories.person("priya"))


def approve_as(change_request, username):
    change_request.refresh_from_db()
    approve(
        change_request.number,
        statement_digest=change_request.statement.digest,
        by=factories.person(username),
    )
    change_request.refresh_from_db()


@shows_responsibility("request_retraining", "open_retraining_request")
def test_retraining_requester_cannot_approve_new_version(linked_retraining, model_project, anna):
    request = linked_retraining.start_run(by="tom")
    register_trained_version(anna, tags={RETRAINING_TAG: request.own_id})
    model_project.sync()
    change_request = submit_version(
        model_project, model_project.version("credit-risk").artifact_version
    )
    assert change_request.state == "awaiting_approval"
    with pytest.raises(SelfApproval, match="requested the training of credit-risk 1"):
        approve_as(change_request, "tom")
    assert change_request.state == "awaiting_approval"
    approve_as(change_request, "dana")
    approve_as(change_request, "sofia")
    assert change_request.state in {"approved", "queued"}
