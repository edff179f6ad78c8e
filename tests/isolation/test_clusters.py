"""A project reaches only the clusters, namespaces and branches that it may use."""

import pytest

from catalog.actions.update_environment import update_environment
from catalog.errors import Conflict, InvalidInput
from catalog.protection.errors import ApprovalRequired
from catalog.secrets.actions import revoke_secret_binding, set_secret
from catalog.secrets.models import SecretBinding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.remove_cluster import remove_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.update_cluster import update_cluster
from deployments.errors import InvalidTarget
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.sources import read_reconciler
from deployments.executors.port import PermanentError
from deployments.models import Cluster
from deployments.targets.cluster_access import list_usable_clusters
from tests import factories
from tests.support.api_clients import create_api_client
from tests.support.closed_port import CLOSED_URL
from tests.support.fake_forge import TOKEN, FakeForge

pytestmark = pytest.mark.usefixtures("secrets")


def watch(environment, cluster, by, namespace=""):
    namespace = namespace or environment.project.slug
    spec = TargetSpec(executor="manual", cluster=cluster, namespace=namespace)
    return set_target(environment, spec, by=by)


@pytest.fixture
def hub(world):
    fields = {"server": CLOSED_URL, "credentials": "token", "projects": [world.project]}
    return create_cluster("hub", **fields, by=factories.admin())


@pytest.fixture
def use_git(tmp_path):
    edge = create_cluster("edge", server=f"{CLOSED_URL}/edge", by=factories.admin())

    def run(environment, by, **fields):
        set_secret(environment.project, name="git", value=TOKEN, hosts=["127.0.0.1"], by=by)
        defaults = {
            "repository_url": forge.url,
            "git_secret": "git",
            "manifest_format": "manifests",
            "manifest_path": "plain",
            "cluster": edge,
            "namespace": environment.project.slug,
        }
        return set_target(environment, TargetSpec(executor="gitops", **defaults | fields), by=by)

    with FakeForge(tmp_path / "forge") as forge:
        yield run


def reconciler_in(cluster):
    return {"reconciler": "argocd", "reconciler_name": "argocd/api", "reconciler_cluster": cluster}


@pytest.mark.parametrize("is_listed", [True, False])
def test_cluster_from_the_browser_is_restricted(world, lending, lena, client, is_listed):
    client.force_login(factories.admin())
    projects = [world.project.pk] if is_listed else []
    client.post("/clusters/", {"name": "east", "credentials": "token", "projects": projects})
    cluster = Cluster.objects.get(name="east")
    assert ("No project yet" in client.get("/clusters/east/").text) != is_listed
    assert cluster not in list_usable_clusters(lending)
    with pytest.raises(InvalidInput, match="not bound to this project"):
        watch(lending.environments.first(), cluster, lena)
    watch(world.staging, cluster, world.oskar if is_listed else factories.admin())
    assert cluster in list_usable_clusters(world.project)


def test_browser_can_share_a_cluster(lending, lena, client):
    client.force_login(factories.admin())
    fields = {"name": "east", "credentials": "token", "all_projects": "on"}
    assert "All projects can use" in client.post("/clusters/", fields, follow=True).text
    watch(lending.environments.first(), Cluster.objects.get(name="east"), lena)


@pytest.mark.parametrize("fields", [{}, {"projects": ["payments"]}], ids=["released", "restricted"])
def test_api_warns_unless_the_cluster_is_restricted(world, lending, fields):
    body = {"name": "east", "credentials": "token", **fields}
    response = create_api_client(factories.admin()).post("/api/v1/clusters/", body)
    is_shared = Cluster.objects.get(name="east") in list_usable_clusters(lending)
    assert is_shared == bool(response.json()["warnings"]) == (not fields)


def test_reconciler_cluster_needs_its_credentials(world, lending, lena, hub, use_git):
    with pytest.raises(InvalidInput, match="not bound to this project"):
        use_git(lending.environments.first(), lena, **reconciler_in(hub))
    target = use_git(world.staging, world.oskar, **reconciler_in(hub))
    revoke_secret_binding(SecretBinding.objects.get(name="token").pk, by=factories.admin())
    with pytest.raises(PermanentError, match="revoked binding"):
        read_reconciler(Config.of(target))


def test_reconciler_is_not_read_in_another_projects_namespace(world, lending, hub, use_git):
    watch(lending.environments.first(), hub, factories.admin(), "argocd")
    with pytest.raises(InvalidTarget, match="used by another project"):
        use_git(world.staging, world.oskar, **reconciler_in(hub))


def test_reconciler_cluster_is_protected_with_its_environment(world, hub, use_git):
    admin = factories.admin()
    use_git(world.staging, world.oskar, **reconciler_in(hub))
    update_environment(world.staging, protected=True, by=admin)
    with pytest.raises(Conflict, match="payments/staging"):
        remove_cluster(hub, by=admin)
    with pytest.raises(ApprovalRequired):
        update_cluster(hub, server=f"{CLOSED_URL}/other", by=admin)
    with pytest.raises(ApprovalRequired):
        watch(world.production, hub, world.oskar, "argocd")


def test_merging_does_not_reach_another_projects_files(world, lending, lena, use_git):
    use_git(world.staging, world.oskar, manifest_format="kustomize", manifest_path="staging")
    update_environment(world.staging, protected=True, by=factories.admin())
    merging = {"pull_requests": "github", "merge_pull_requests": True}
    with pytest.raises(ApprovalRequired):
        use_git(lending.environments.first(), lena, manifest_path="base", **merging)
