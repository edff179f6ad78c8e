"""Gatehouse commits, real Argo CD syncs, and Gatehouse reads the result."""

import pytest

from deployments.live_state.rollback import roll_back
from tests import factories
from tests.argocd.application import Application, finish
from tests.argocd.server import NAMESPACE
from tests.deployments.executors.gitops.scenario import KUSTOMIZE
from tests.support.fake_forge import FakeForge
from tests.support.git_repository import IMAGE


@pytest.fixture
def app(kept_ground, real_cluster, kubectl, namespace, tmp_path):
    with FakeForge(tmp_path) as forge:
        yield Application(kept_ground, real_cluster, forge, kubectl, namespace)
        kubectl("delete", "application", "-n", NAMESPACE, namespace, "--ignore-not-found")


def build_hook(phase, image=f"{IMAGE}:0.9"):
    return f"""\
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {{argocd.argoproj.io/hook: {phase}}}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: "{image}"
"""


def deploy(app, **options):
    version = app.ground.version()
    deployment = finish(app.ground.request(version, **options))
    assert deployment.state == "succeeded", deployment.reason
    assert app.read_workload().endswith(f"@{version.digest}")
    return version


def test_kustomize_deployment_and_rollback(app):
    app.create({"path": "staging"}, KUSTOMIZE)
    before = app.read()
    first = deploy(app)
    app.check_simulation(before, "applied")
    deploy(app)
    rollback = roll_back(app.ground.staging, reason="Errors.", by=factories.person("priya"))
    deployment = finish(app.ground.complete_dry_run(rollback.number))
    assert deployment.state == "succeeded", deployment.reason
    assert app.read_workload().endswith(f"@{first.digest}")
