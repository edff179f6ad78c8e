"""A direct apply warns about workloads that another tool manages."""

import pytest
from django.urls import reverse

from deployments.executors.ownership import find_owner
from deployments.targets.connection_test import run_pending_test
from tests.deployments.scenario import call

HELM = {"annotations": {"meta.helm.sh/release-name": "shop"}}
ARGO_CD = {"annotations": {"argocd.argoproj.io/tracking-id": "shop:apps/Deployment:payments/api"}}
WARNING = (
    "Argo CD (application shop) manages api, and will undo or conflict with a direct change. Use the "
    "GitOps executor for this environment."
)


@pytest.mark.parametrize(
    ("metadata", "expected"),
    [
        (HELM, "Helm (release shop)"),
        (HELM | {"labels": {"helm.toolkit.fluxcd.io/name": "shop"}}, "Flux (HelmRelease shop)"),
        ({"labels": {"kustomize.toolkit.fluxcd.io/name": "apps"}}, "Flux (Kustomization apps)"),
        ({"managedFields": [{"manager": "argocd-controller"}]}, "Argo CD"),
        ({"labels": {"app.kubernetes.io/instance": "shop"}}, "None"),
    ],
    ids=["helm", "flux-helm", "flux", "argocd-2", "unmanaged"],
)
def test_owner(metadata, expected):
    assert str(find_owner(metadata)) == expected


@pytest.fixture
def target(scenario, api):
    api.kubectl_apply("api", "registry.example.com/payments-api:0.9")
    call(
        "PATCH",
        f"{api.url}/apis/apps/v1/namespaces/payments/deployments/api",
        json={"metadata": ARGO_CD},
        headers={"content-type": "application/merge-patch+json"},
    ).raise_for_status()
    return scenario.on_cluster(api.url)


def test_approvers_are_warned(scenario, target):
    scenario.policy(
        "security", approvals=[{"name": "security", "roles": ["security"], "required": 1}]
    )
    scenario.bind(adopt=True)
    request = scenario.submit()
    assert request.state == "awaiting_approval"
    assert WARNING in request.notices
    request.dry_run["sentence"] = "Reworded. Warning: Quoted text."
    assert request.target_warnings.risks == [WARNING]
    request.dry_run["at"] = "2027-01-01T00:00:00+00:00"  # as if 0.6.0 had repeated the dry run
    assert request.target_warnings.risks == ["Quoted text."]


def test_conflict_names_the_owner(scenario, target):
    scenario.bind()
    assert WARNING in " ".join(scenario.submit().blocking)


def test_setup_proposes_the_matching_executor(scenario, target, client):
    run_pending_test(target.pk)
    client.force_login(scenario.oskar)
    page = client.get(reverse("deployments:target-tested", args=["payments", "staging"]))
    assert WARNING in page.content.decode()
    assert "Change executor" in page.content.decode()
