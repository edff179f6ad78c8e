"""InferenceService behavior that both KServe's controller and the sandbox must provide.

On a real cluster, the models are KServe's public examples. Override them with environment
variables.
"""

import os
import time
from dataclasses import replace
from datetime import timedelta

import pytest
from kubernetes.dynamic.exceptions import ResourceNotFoundError

from deployments.clients.cluster import (
    ClusterRejected,
    RolloutPhase,
    Workload,
    WorkloadKind,
    WorkloadMissing,
)
from deployments.clients.serving import ANNOTATION_MODEL_DIGEST, Predictor, ServingMode, ServingSpec
from tests.contract.support import eventually

EXAMPLES = "gs://kfserving-examples/models/sklearn/1.0"
BEFORE = os.environ.get("CONTRACT_MODEL_BEFORE", f"{EXAMPLES}/model")
AFTER = os.environ.get("CONTRACT_MODEL_AFTER", f"{EXAMPLES}/model-2")
MISSING = os.environ.get("CONTRACT_MODEL_MISSING", f"{EXAMPLES}/broken-model")
MODES = os.environ.get("CONTRACT_SERVING_MODES", "Standard Knative").split()
SPLITS = os.environ.get("CONTRACT_SERVING_SPLITS", "Standard Knative").split()
"""Modes in which a canary receives traffic. Standard mode needs the Gateway API and KServe after 0.20."""
NO_GRACE_PERIOD = timedelta(0)
TIMEOUT_SECONDS = float(os.environ.get("CONTRACT_SERVING_SECONDS", "300"))
"""A real cluster pulls images first, and Knative keeps an idle revision for a minute."""


@pytest.fixture
def service(defined):
    if not MODES:
        pytest.skip("This cluster defines InferenceServices but has no controller for them.")
    return defined


@pytest.fixture
def defined(contract, namespace):
    try:
        contract.kind("InferenceService", "serving.kserve.io/v1beta1")
    except ResourceNotFoundError:
        pytest.skip("This cluster has no InferenceService: KServe is not installed there.")
    return Workload(namespace, "fraud", WorkloadKind.INFERENCE_SERVICE)


def predictor(uri, digest="a", name="", **more):
    annotations = {ANNOTATION_MODEL_DIGEST: f"sha256:{digest * 64}"}
    return Predictor(uri, "sklearn", replicas=1, name=name, annotations=annotations, **more)


def wait_for_rollout(cluster, service, desired, *, beside=False, **options):
    """Wait until the rollout ends, as a deployment does."""
    status = cluster.serving_rollout(service, desired, beside=beside, **options)
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        if status.phase is not RolloutPhase.PROGRESSING:
            return status
        assert status.reason
        time.sleep(0.1)
        status = cluster.serving_rollout(service, desired, beside=beside, **options)
    raise AssertionError(status)


@pytest.fixture(params=MODES)
def mode(request):
    return ServingMode(request.param)


@pytest.fixture
def existing(cluster, service, mode):
    """A service created by Gatehouse, with its first model loaded."""
    cluster.serve(service, ServingSpec(predictor(BEFORE), mode))
    status = wait_for_rollout(cluster, service, predictor(BEFORE))
    assert status.done, status
    return service


def storage_uris(cluster, service):
    return {pod.storage_uri for pod in cluster.get_backends(service).pods if not pod.terminating}


@pytest.mark.parametrize("mode", ServingMode)
def test_manifests_match_published_crd(cluster, defined, mode):
    challenger = predictor(AFTER, "b", "b" if mode is ServingMode.STANDARD else "")
    for desired in (
        ServingSpec(predictor(BEFORE), mode),
        ServingSpec(predictor(BEFORE), mode, challenger, 20),
        ServingSpec(predictor(BEFORE), mode, stopped=True),
    ):
        assert cluster.serve(defined, desired, dry_run=True).mode is mode


def test_missing_service_is_reported(cluster, service):
    assert not cluster.serving(service).exists
    with pytest.raises(WorkloadMissing):
        cluster.serving_rollout(service, predictor(BEFORE))


def test_created_service_reports_its_model(cluster, existing, mode):
    state = cluster.serving(existing)
    assert state.mode is mode
    assert state.is_managed
    assert state.predictor.storage_uri == BEFORE
    assert state.predictor.digest == f"sha256:{'a' * 64}"
    backends = cluster.get_backends(existing)
    assert {pod.storage_uri for pod in backends.pods} == {BEFORE}
    assert {pod.digest for pod in backends.pods} == {f"sha256:{'a' * 64}"}
    assert backends.other_traffic == ()


def test_repeated_apply_changes_nothing(contract, cluster, existing, mode):
    kind = contract.kind("InferenceService", "serving.kserve.io/v1beta1")
    first = kind.get(name=existing.name, namespace=existing.namespace).metadata.generation
    cluster.serve(existing, ServingSpec(predictor(BEFORE), mode))
    assert kind.get(name=existing.name, namespace=existing.namespace).metadata.generation == first


def test_update_is_not_done_while_previous_model_serves(cluster, existing, mode):
    desired = predictor(AFTER, "b")
    cluster.serve(existing, ServingSpec(desired, mode))
    assert not cluster.serving_rollout(existing, desired).done
    assert wait_for_rollout(cluster, existing, desired).done
    eventually(lambda: storage_uris(cluster, existing) == {AFTER}, seconds=TIMEOUT_SECONDS)


def test_challenger_receives_canary_traffic_then_all_traffic(cluster, existing, mode):
    challenger = predictor(AFTER, "b", "b" if mode is ServingMode.STANDARD else "")
    for percent in (0, 20):
        cluster.serve(existing, ServingSpec(predictor(BEFORE), mode, challenger, percent))
        status = wait_for_rollout(cluster, existing, challenger, beside=True)
        assert status.done, status
        share = percent if mode in SPLITS else 0
        eventually(
            lambda share=share: cluster.traffic(existing, challenger) == share,
            seconds=TIMEOUT_SECONDS,
        )
    assert cluster.serving(existing).canaries == 1
    assert cluster.get_backends(existing).other_traffic
    cluster.serve(existing, ServingSpec(challenger, mode))
    assert wait_for_rollout(cluster, existing, challenger).done
    eventually(
        lambda: (
            storage_uris(cluster, existing) == {AFTER}
            and cluster.get_backends(existing).other_traffic == ()
        ),
        seconds=TIMEOUT_SECONDS,
    )
    assert cluster.serving(existing).canaries == 0


def test_challenger_can_be_removed(cluster, existing, mode):
    challenger = predictor(AFTER, "b", "b" if mode is ServingMode.STANDARD else "")
    cluster.serve(existing, ServingSpec(predictor(BEFORE), mode, challenger, 20))
    assert wait_for_rollout(cluster, existing, challenger, beside=True).done
    if mode is ServingMode.KNATIVE:
        cluster.serve(existing, ServingSpec(challenger, mode, predictor(BEFORE), 0))
        assert wait_for_rollout(cluster, existing, predictor(BEFORE), beside=True).done
    cluster.serve(existing, ServingSpec(predictor(BEFORE), mode))
    assert wait_for_rollout(cluster, existing, predictor(BEFORE)).done
    eventually(
        lambda: (
            storage_uris(cluster, existing) == {BEFORE}
            and cluster.get_backends(existing).other_traffic == ()
        ),
        seconds=TIMEOUT_SECONDS,
    )


def test_missing_model_fails_and_previous_model_keeps_serving(cluster, existing, mode):
    desired = predictor(MISSING, "c")
    cluster.serve(existing, ServingSpec(desired, mode))
    status = wait_for_rollout(cluster, existing, desired, patience=NO_GRACE_PERIOD)
    assert status.failed
    assert status.reason
    ready = {pod.storage_uri for pod in cluster.get_backends(existing).pods if pod.ready}
    assert ready == {BEFORE}


def test_unsupported_format_fails_with_reason(cluster, service):
    desired = Predictor(BEFORE, "no-such-format")
    try:
        cluster.serve(service, ServingSpec(desired))
    except ClusterRejected:
        return
    status = wait_for_rollout(cluster, service, desired, patience=NO_GRACE_PERIOD)
    assert status.failed
    assert "NoSupportingRuntime" in status.reason


def test_dry_run_changes_nothing(cluster, existing, mode):
    cluster.serve(existing, ServingSpec(predictor(AFTER, "b"), mode), dry_run=True)
    assert cluster.serving(existing).predictor.storage_uri == BEFORE


def test_serving_mode_is_immutable(cluster, existing, mode):
    other = next(candidate for candidate in ServingMode if candidate is not mode)
    with pytest.raises(ClusterRejected, match="deploymentMode"):
        cluster.serve(existing, ServingSpec(predictor(BEFORE), other), dry_run=True)


def test_unsupported_uri_scheme_fails_with_reason(cluster, service):
    """The admission webhook accepts the URI, and the controller reports the error in an event."""
    desired = predictor("ftp://models/fraud")
    cluster.serve(service, ServingSpec(desired))
    status = wait_for_rollout(cluster, service, desired, patience=NO_GRACE_PERIOD)
    assert status.failed
    assert "not supported" in status.reason


def test_challenger_can_have_more_replicas_than_predictor(cluster, existing, mode):
    name = "b" if mode is ServingMode.STANDARD else ""
    challenger = replace(predictor(AFTER, "b", name), replicas=2)
    cluster.serve(existing, ServingSpec(predictor(BEFORE), mode, challenger, 0))
    assert wait_for_rollout(cluster, existing, challenger, beside=True).done
    assert cluster.serving(existing).predictor.replicas == (1 if name else 2)


@pytest.mark.skipif(len(MODES) == 1, reason="This cluster has one of KServe's modes only.")
def test_standard_canary_is_rejected_in_knative_mode(contract, service):
    kind = contract.kind("InferenceService", "serving.kserve.io/v1beta1")
    model = {"modelFormat": {"name": "sklearn"}, "storageUri": BEFORE}
    body = {
        "apiVersion": "serving.kserve.io/v1beta1",
        "kind": "InferenceService",
        "metadata": {
            "name": service.name,
            "annotations": {"serving.kserve.io/deploymentMode": "Knative"},
        },
        "spec": {
            "predictor": {"model": model},
            "canary": [{"trafficPercent": 10, "predictor": {"name": "b", "model": model}}],
        },
    }
    with pytest.raises(Exception, match=r"(?i)canary"):
        kind.create(body=body, namespace=service.namespace, dry_run="All")


def test_model_owned_by_another_manager_requires_force(contract, cluster, service):
    kind = contract.kind("InferenceService", "serving.kserve.io/v1beta1")
    body = {
        "apiVersion": "serving.kserve.io/v1beta1",
        "kind": "InferenceService",
        "metadata": {
            "name": service.name,
            "annotations": {"serving.kserve.io/deploymentMode": "Standard"},
        },
        "spec": {
            "predictor": {"model": {"modelFormat": {"name": "sklearn"}, "storageUri": BEFORE}}
        },
    }
    kind.server_side_apply(
        body=body, name=service.name, namespace=service.namespace, field_manager="helm"
    )
    with pytest.raises(ClusterRejected, match="is owned by 'helm'"):
        cluster.serve(service, ServingSpec(predictor(AFTER)), dry_run=True)
    cluster.serve(service, ServingSpec(predictor(AFTER)), force=True)
    assert cluster.serving(service).predictor.storage_uri == AFTER


def test_a_stopped_service_has_no_pods_and_comes_back(cluster, existing, mode):
    cluster.serve(existing, ServingSpec(predictor(BEFORE), mode, stopped=True))
    eventually(lambda: not storage_uris(cluster, existing), seconds=TIMEOUT_SECONDS)
    assert cluster.serving(existing).stopped
    cluster.serve(existing, ServingSpec(predictor(BEFORE), mode))
    assert wait_for_rollout(cluster, existing, predictor(BEFORE)).done
