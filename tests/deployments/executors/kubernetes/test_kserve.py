"""Deploying a model to KServe: apply, canary, promotion, verification and rollback."""

import re
from datetime import datetime, timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.errors import InvalidInput
from deployments.errors import InvalidTarget
from deployments.executors.kubernetes.deployer_factory import build_workload_deployers
from deployments.executors.kubernetes.storage_uris import add_folder_slash
from deployments.executors.kubernetes.workloads.inference_services import WORKLOAD
from deployments.executors.port import PermanentError
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import DeploymentStep, WorkloadBinding
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.models import DigestBasis, Intake, ModelVersion, RegisteredModel
from tests import factories
from tests.deployments.scenario import expire_lease, get_step_states, run
from tests.deployments.targets.test_targets import invalid_fields

MODES = ["Standard", "Knative"]


@pytest.fixture
def fraud(scenario, api):
    """Staging on the sandbox cluster, with the fraud model bound to an InferenceService."""
    scenario.on_cluster(api.url)
    scenario.bind_model()
    return scenario


def mark_imported(model_version, **snapshot):
    """Mark the artifact version as imported from MLflow with the given metadata."""
    registry = create_registry(
        model_version.artifact.project,
        "main",
        RegistrySpec(tracking_url="https://mlflow.example.com"),
        by=factories.admin(),
    )
    model = RegisteredModel.objects.create(
        registry=registry, artifact=model_version.artifact, name=model_version.artifact.name
    )
    ModelVersion.objects.create(
        model=model,
        number=1,
        artifact_version=model_version,
        intake=Intake.COMPLETE,
        digest_basis=DigestBasis.FILES,
        confirmed_at=timezone.now(),
        **snapshot,
    )
    return model_version


def deploy_with_canary(scenario, api, mode, *percents, **options):
    """Bind the model with canary steps, deploy a first version and return it."""
    scenario.on_cluster(api.url, **options)
    scenario.bind_model(serving_mode=mode, canary_percents=percents)
    first = scenario.model()
    deployment = run(scenario.request(first))
    assert deployment.state == "succeeded", deployment.reason
    return first


def event_types() -> list[str]:
    events = Event.objects.order_by("id")
    return [event.type for event in events if event.type.startswith("deployments.")]


def test_approved_model_is_served_with_its_uri_and_digest(fraud, api):
    model = fraud.model()
    change_request = fraud.request(model)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.serves() == {model.uri}
    predictor = api.service()["spec"]["predictor"]
    assert predictor["model"] == {"modelFormat": {"name": "sklearn"}, "storageUri": model.uri}
    assert predictor["annotations"] == {
        "gatehouse.dev/change-request": change_request.label,
        "gatehouse.dev/release": change_request.release.version,
        "gatehouse.dev/digest": change_request.release.content_digest,
        "gatehouse.dev/model-digest": model.digest,
    }
    (manager,) = {
        entry["manager"]
        for entry in api.service()["metadata"]["managedFields"]
        if entry["operation"] == "Apply"
    }
    assert manager == "gatehouse"
    assert get_step_states(deployment) == [
        ("plan", "done"),
        ("apply", "done"),
        ("roll_out", "done"),
        ("verify", "done"),
    ]
    (running,) = get_deployed_state(fraud.staging.pk).runs
    assert running.verified
    assert running.digest == model.digest


@pytest.mark.parametrize("mode", MODES)
def test_new_model_goes_through_canary_steps_and_is_promoted(scenario, api, mode):
    deploy_with_canary(scenario, api, mode, 10, 50)
    model = scenario.model()
    change_request = scenario.request(model)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.serves() == {model.uri}
    spec = api.service()["spec"]
    assert "canary" not in spec
    assert "canaryTrafficPercent" not in spec["predictor"]
    assert get_step_states(deployment)[3:6] == [
        ("shift", "done"),
        ("shift", "done"),
        ("promote", "done"),
    ]
    shifted = Event.objects.filter(type="deployments.shifted").order_by("id")
    assert [event.facts["data"]["percent"] for event in shifted] == [10, 50]
    assert Event.objects.filter(type="deployments.promoted").count() == 1


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.usefixtures("short_grace_period")
def test_challenger_that_fails_to_load_gets_no_traffic(scenario, api, mode):
    first = deploy_with_canary(scenario, api, mode, 10)
    bad = scenario.model()
    api.fault("model_load", address=bad.uri, message="NoSuchKey: the object is gone")
    change_request = scenario.request(bad)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "NoSuchKey" in deployment.reason
    assert "The previous version was restored." in deployment.reason
    assert api.serves() == {first.uri}
    assert "shifted" not in " ".join(event_types())
    assert dict(get_step_states(deployment))["put_back"] == "done"


@pytest.mark.parametrize("mode", MODES)
def test_canary_resumes_when_worker_dies(scenario, api, mode, monkeypatch):
    from deployments.executors.kubernetes import canary as shifting  # noqa: PLC0415 -- patched by this test

    deploy_with_canary(scenario, api, mode, 10, 50)
    model = scenario.model()
    change_request = scenario.request(model)

    class KilledError(BaseException):
        pass

    def killed(*args):
        raise KilledError

    with monkeypatch.context() as patched:
        patched.setattr(shifting, "_is_held", killed)
        patched.setattr("deployments.runner.deploy.release_lease", lambda work: None)
        with pytest.raises(KilledError):
            run(change_request)
    deployment = change_request.deployments.first()
    expire_lease(deployment)
    deployment = run(change_request, "celery@two")
    assert deployment.state == "succeeded", deployment.reason
    assert api.serves() == {model.uri}
    assert Event.objects.filter(type="deployments.shifted").count() == 2


@pytest.mark.parametrize("watched", [True, False], ids=["short gap", "long gap"])
def test_canary_hold_survives_handover_and_restarts_after_long_gap(scenario, api, watched):
    from deployments.executors.kubernetes import canary as shifting  # noqa: PLC0415 -- patched by this test

    deploy_with_canary(scenario, api, "Standard", 10)
    WorkloadBinding.objects.update(canary_hold_seconds=1)
    change_request = scenario.request(scenario.model())

    class KilledError(BaseException):
        pass

    def killed(*args):
        raise KilledError

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(shifting, "_is_held", killed)
        patched.setattr("deployments.runner.deploy.release_lease", lambda work: None)
        with pytest.raises(KilledError):
            run(change_request)
    step = change_request.deployments.get().steps.get(verb="shift")
    gap = timedelta(seconds=1 if watched else 45)
    hold_start = (timezone.now() - timedelta(minutes=5)).isoformat()
    step.record |= {"since": hold_start, "seen": (timezone.now() - gap).isoformat()}
    step.save()
    expire_lease(change_request.deployments.get())
    assert run(change_request, "celery@two").state == "succeeded"
    step.refresh_from_db()
    assert (step.record["since"] == hold_start) == watched
    held = step.finished_at - datetime.fromisoformat(step.record["since"])
    assert held >= timedelta(seconds=1)


def test_canary_hold_starts_at_target_traffic_and_restarts_after_drop(scenario, api):
    from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer  # noqa: PLC0415 -- patched by this test

    deploy_with_canary(scenario, api, "Standard", 10)
    WorkloadBinding.objects.update(canary_hold_seconds=2)
    shares, hold_starts = iter([None, None, 10, 3]), []

    def next_traffic_percent(self, *args):
        step = DeploymentStep.objects.get(deployment__change_request=change_request, verb="shift")
        if since := step.record.get("since"):
            hold_starts.append(since)
        return next(shares, 10)

    change_request = scenario.request(model := scenario.model())
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(InferenceServiceDeployer, "get_traffic_percent", next_traffic_percent)
        deployment = run(change_request)
    assert deployment.state == "succeeded", deployment.reason
    assert api.serves() == {model.uri}
    step = deployment.steps.get(verb="shift")
    first, *others = dict.fromkeys(hold_starts)
    assert others == [step.record["since"]], "the traffic dropped once, which restarted the hold"
    assert first < others[0]
    held = step.finished_at - datetime.fromisoformat(step.record["since"])
    assert held >= timedelta(seconds=2)


@pytest.mark.parametrize(
    ("uri", "expected"),
    [
        ("mlflow-artifacts:/1/abc/artifacts/model", "served by the MLflow server"),
        ("models:/m-123", "an MLflow reference"),
        ("runs:/abc/model", "an MLflow reference"),
        ("dbfs:/models/fraud", "Databricks"),
        ("file:///mlruns/1/model", "a local path"),
        ("/mlruns/1/model", "a local path"),
        ("wasbs://container@account/model", "only through HTTPS blob URLs"),
        ("ftp://files/model", "does not support the ftp: scheme"),
        ("s3://key:secret@bucket/model", "username or password"),
        ("", "without a URI"),
    ],
)
def test_unloadable_uri_blocks_request_before_approval(fraud, api, uri, expected):
    model = fraud.model(uri=uri)
    change_request = fraud.submit(model)
    assert change_request.state == "blocked"
    (message,) = change_request.blocking
    assert message.startswith("KServe cannot load fraud-model 1.0.")
    assert expected in message
    assert not api.service()
    with pytest.raises(PermanentError, match=re.escape(expected)):
        build_workload_deployers(change_request.release, fraud.staging.target)


def test_uri_and_format_come_from_mlflow_metadata(fraud, api):
    WorkloadBinding.objects.update(model_format="")
    version = mark_imported(
        fraud.model(uri=""),
        source="models:/m-1",
        download_uri="s3://mlflow/1/models/m-1/artifacts",
        flavours={"python_function": {}, "sklearn": {}},
    )
    deployment = run(fraud.request(version))
    assert deployment.state == "succeeded", deployment.reason
    assert api.serves() == {"s3://mlflow/1/models/m-1/artifacts/"}
    assert api.service()["spec"]["predictor"]["model"]["modelFormat"] == {"name": "mlflow"}


def test_unloadable_uri_found_after_approval_fails_plan_step(fraud, monkeypatch):
    with monkeypatch.context() as patched:
        patched.setattr(
            "deployments.targets.obstacles.find_target_obstacles", lambda *args: ([], False)
        )
        change_request = fraud.request(fraud.model(uri="models:/fraud/3"))
        monkeypatch.setattr(
            "deployments.actions.claim.recheck_before_start", lambda *args, by: True
        )
        deployment = run(change_request)
    assert change_request.state == "failed"
    assert deployment.reason.startswith("KServe cannot load fraud-model")
    assert deployment.reason.count("KServe cannot load") == 1
    assert get_step_states(deployment) == [("plan", "failed")]


@pytest.mark.parametrize("mode", MODES)
def test_previous_model_is_restored_after_promotion(scenario, api, mode, monkeypatch):
    from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer  # noqa: PLC0415 -- patched by this test

    first = deploy_with_canary(scenario, api, mode, 10)

    def fail_comparison(*args):
        raise PermanentError("Another model serves.")

    change_request = scenario.request(scenario.model())
    with monkeypatch.context() as patched:
        patched.setattr(InferenceServiceDeployer, "compare", fail_comparison)
        deployment = run(change_request)
    assert change_request.state == "failed"
    assert deployment.reason == "Another model serves. The previous version was restored."
    assert api.serves() == {first.uri}
    assert "canary" not in api.service()["spec"]
    again = scenario.request(model := scenario.model())
    deployment = run(again)
    assert deployment.state == "succeeded", deployment.reason
    assert api.serves() == {model.uri}


def test_model_is_replaced_directly_without_canary_steps(fraud, api):
    run(fraud.request(fraud.model()))
    second = fraud.model()
    deployment = run(fraud.request(second))
    assert deployment.state == "succeeded", deployment.reason
    assert api.serves() == {second.uri}
    assert not deployment.steps.filter(verb__in=["shift", "promote"]).exists()


def test_redeploying_same_model_skips_canary(scenario, api):
    first = deploy_with_canary(scenario, api, "Standard", 10)
    deployment = run(scenario.request(first))
    assert deployment.state == "succeeded", deployment.reason
    assert not Event.objects.filter(type="deployments.shifted").exists()
    assert "already receives all traffic" in deployment.steps.get(verb="shift").sentence


@pytest.mark.usefixtures("short_grace_period")
def test_unsupported_format_fails_with_cluster_reason(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind_model(model_format="abacus")
    deployment = run(scenario.request(scenario.model()))
    assert deployment.state == "failed"
    assert "NoSupportingRuntime" in deployment.reason


def test_unknown_model_format_blocks_request(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind_model(model_format="")
    change_request = scenario.submit(scenario.model())
    assert change_request.state == "blocked"
    assert "Set the model format in the binding of fraud-model" in change_request.blocking[0]


def test_cluster_without_kserve_blocks_request(fraud, api):
    api.fault("error", status=404, path="/inferenceservices/fraud", method="PATCH")
    change_request = fraud.submit(fraud.model())
    assert change_request.state == "blocked"
    assert "was not found in the cluster" in change_request.blocking[0]


@pytest.mark.parametrize("mode", MODES)
def test_service_account_and_resources_are_approved_and_applied(scenario, api, mode):
    resources = {"requests": {"cpu": "500m"}, "limits": {"memory": "4Gi", "nvidia.com/gpu": 1}}
    scenario.on_cluster(api.url)
    scenario.bind_model(
        serving_mode=mode, canary_percents=[50], service_account="models", resources=resources
    )
    for _ in range(2):
        change_request = scenario.request(scenario.model())
        assert run(change_request).state == "succeeded"
    predictor = api.service()["spec"]["predictor"]
    assert (predictor["serviceAccountName"], predictor["model"]["resources"]) == (
        "models",
        resources,
    )
    fields = WORKLOAD.get_statement_fields(WorkloadBinding.objects.get())
    assert (fields["service_account"], fields["resources"]) == ("models", resources)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("service_account", "Not A Name"),
        ("resources", ["4Gi"]),
        ("resources", {"memory": "4Gi"}),
        ("resources", {"limits": {"cpu": 0.5}}),
        ("resources", {"limits": {"memory": "4 GB"}}),
    ],
)
def test_invalid_service_account_or_resources_are_rejected(scenario, api, field, value):
    scenario.on_cluster(api.url)
    with pytest.raises((InvalidInput, InvalidTarget)) as caught:
        scenario.bind_model(**{field: value})
    assert invalid_fields(caught) == {field}


@pytest.mark.parametrize(
    ("uri", "paths", "suffix"),
    [
        ("s3://models/fraud", [], "/"),
        ("s3://models/fraud/", [], ""),
        ("s3://models/fraud-1.2", [], "/"),
        ("s3://models/fraud.v2", [], "/"),
        ("s3://models/model.tar.gz", [], ""),
        ("s3://models/fraud.model", ["MLmodel"], "/"),
        ("s3://models/weights", ["weights"], ""),
        ("hf://acme/fraud", [], ""),
    ],
)
def test_s3_folder_uri_ends_with_a_slash(uri, paths, suffix):
    assert add_folder_slash(uri, paths) == uri + suffix
