"""Scenarios that have deployed to a sandbox cluster. They are cached with the cluster's objects."""

from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from django.test import override_settings

from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.models import Cluster
from tests.deployments.scenario import DeploymentScenario, SandboxApi, run
from tests.support.cluster import ForkedSandbox
from tests.support.timeouts import SHORT_GRACE_PERIOD_SECONDS


@dataclass
class SavedScenario:
    count: int
    cluster_state: bytes
    result: Any

    def resume(self, url: str) -> DeploymentScenario:
        """Continue on a cluster that has loaded ``cluster_state``."""
        Cluster.objects.update(server=url)
        ground = DeploymentScenario.there()
        ground.count = self.count
        return ground


def saved(prepare):
    """Run the function with staging on a new cluster and payments-api bound, and save the result."""

    def save(ground) -> SavedScenario:
        with TemporaryDirectory() as directory:
            state = Path(directory, "cluster.json")
            cluster = ForkedSandbox.start(Path(directory, "cluster.log"), state)
            try:
                api = SandboxApi(cluster.url)
                api.namespace()
                ground.on_cluster(api.url)
                ground.bind()
                result = prepare(ground, api)
            finally:
                cluster.stop()
            return SavedScenario(ground.count, state.read_bytes(), result)

    return save


@saved
def save_deployed_image(ground, _api):
    version = ground.version(uri="oci://registry.example.com/payments-api")
    change_request = ground.request(version)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("deployed", "succeeded"), deployment.reason
    return version


@saved
def save_deployed_bundle(ground, _api):
    ground.bind_model()
    return deploy_bundle(ground)


@saved
@override_settings(CARRY_OUT_PATIENCE_SECONDS=SHORT_GRACE_PERIOD_SECONDS)
def save_failed_rollback(ground, api):
    """Deploy a bundle, then one whose model fails and whose image the cluster refuses to roll back."""
    ground.bind_model()
    image, model = deploy_bundle(ground)
    bad = ground.model()
    api.fault("model_load", address=bad.uri)
    change_request = ground.request(ground.version(), bad)
    restore = ContainerWorkloadDeployer.restore

    def refused(*args):
        api.fault("error", method="PATCH", path="/deployments/api", requests=1, status=422)
        return restore(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(ContainerWorkloadDeployer, "restore", refused)
        run(change_request)
    return image, model, change_request.number


def deploy_bundle(ground):
    """Deploy a new image and a new model together."""
    image, model = ground.version(), ground.model()
    change_request = ground.request(image, model)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    return image, model
