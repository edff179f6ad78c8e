"""A GitOps target's merge option and reconciler cluster, in the file, the API and the form."""

from deployments.forms import DeploymentTargetForm
from deployments.models import Cluster
from tests.support.closed_port import CLOSED_URL

TARGET = "/api/v1/projects/store/environments/staging/target/"


def build_file(merges: str) -> str:
    return f"""\
schema: gatehouse.config/v1
clusters:
  - {{name: edge, server: "{CLOSED_URL}/edge"}}
  - {{name: hub, server: "{CLOSED_URL}/hub", credentials: hub}}
projects:
  - slug: store
    name: Store
    risk_tier: low
    environments:
      - name: staging
        tier: staging
        target:
          executor: gitops
          repository_url: {CLOSED_URL}/acme/deploy.git
          git_secret: store.git
          manifest_format: manifests
          manifest_path: plain
          pull_requests: gitea
          merge_pull_requests: {merges}
          cluster: edge
          namespace: store
          reconciler: argocd
          reconciler_name: argocd/store
          reconciler_cluster: hub
"""


def test_options_are_applied_exported_and_turned_off(admin):
    [warning] = admin.apply(build_file("true"))["warnings"]
    assert "All projects can use the cluster hub" in warning["message"]
    target = admin.client.get(TARGET).json()
    assert (target["merge_pull_requests"], target["reconciler_cluster"]) == (True, "hub")
    exported = admin.export(project="store")
    assert "name: hub" in exported
    assert admin.apply(exported)["changes"] == []

    admin.apply(build_file("false"))
    assert admin.client.get(TARGET).json()["merge_pull_requests"] is False
    assert admin.apply(build_file("false"))["changes"] == []


def test_api_names_the_field_with_an_unknown_cluster(admin):
    admin.apply(build_file("true"))
    response = admin.client.put(TARGET, {"executor": "gitops", "reconciler_cluster": "none"})
    assert response.status_code == 400
    assert "reconciler_cluster" in response.text


def test_form_preselects_no_reconciler_cluster(db):
    Cluster.objects.create(name="only")
    assert DeploymentTargetForm()["reconciler_cluster"].value() is None
