"""Whether a reconciler evidently deploys somewhere else than the target watches."""

import pytest

from deployments.executors.gitops.config import Config
from deployments.executors.gitops.placement import check_placement, deploys_to_target
from deployments.executors.gitops.reconcilers import RECONCILERS
from deployments.executors.port import PermanentError
from deployments.models import Cluster, Target
from tests.support.fake_reconcilers import build_object

pytestmark = pytest.mark.django_db


@pytest.fixture
def clusters():
    return {
        name: Cluster.objects.create(name=name, server=f"https://{name}.example.com")
        for name in ("east", "west", "hub")
    }


def read(live, reconciler, cluster, reconciler_cluster=None):
    options = {"reconciler": reconciler, "reconciler_name": "payments/api"}
    target = Target(
        cluster=cluster,
        reconciler_cluster=reconciler_cluster,
        namespace="payments",
        options=options,
    )
    return Config.of(target), RECONCILERS[reconciler].parse(live)


@pytest.mark.parametrize(
    ("destination", "resource", "problem"),
    [
        ({"server": "https://west.example.com/"}, {}, "another cluster than east"),
        ({"server": "https://east.example.com:443"}, {}, ""),
        ({"server": "https://private.example.com"}, {}, ""),
        ({"name": "in-cluster", "namespace": "lending"}, {"namespace": "lending"}, "nothing to"),
        ({"name": "in-cluster", "namespace": "lending"}, {}, ""),
        ({"namespace": "argocd"}, {"kind": "Application", "namespace": "argocd"}, ""),
    ],
)
def test_application(clusters, destination, resource, problem):
    live = build_object("argocd", "payments")
    live["spec"]["destination"] = {"namespace": "payments"} | destination
    managed = {"kind": "Deployment", "namespace": "payments", "name": "api"}
    live["status"] = {"resources": [managed | resource]}
    if problem:
        with pytest.raises(PermanentError, match=problem):
            check_placement(*read(live, "argocd", clusters["east"]))
    else:
        check_placement(*read(live, "argocd", clusters["east"]))


@pytest.mark.parametrize("reconciler", ["flux", "flux_helm"])
def test_flux_needs_a_kubeconfig_for_another_cluster(clusters, reconciler):
    live = build_object(reconciler, "payments")
    with pytest.raises(PermanentError, match="another cluster than east"):
        check_placement(*read(live, reconciler, clusters["east"], clusters["hub"]))
    live["spec"]["kubeConfig"] = {"secretRef": {"name": "east"}}
    config, state = read(live, reconciler, clusters["east"], clusters["hub"])
    check_placement(config, state)
    assert not deploys_to_target(config, state)  # it could be any project's, so it is not quoted


def test_flux_inventory_names_the_namespace(clusters):
    live = build_object("flux", "flux-system")
    live["status"] = {"inventory": {"entries": [{"id": "lending_api_apps_Deployment"}]}}
    with pytest.raises(PermanentError, match="deploys nothing to namespace payments"):
        check_placement(*read(live, "flux", clusters["east"]))
