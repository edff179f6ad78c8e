"""Which images are on the allowlist."""

import pytest

from deployments.admission.allowlist import (
    build_entries,
    find_uncovered,
    is_signed,
    list_repositories,
    sign,
)
from deployments.admission.approved import (
    ApprovedImage,
    find_approved_images,
    find_third_party_images,
)
from deployments.admission.client import ImageInUse
from deployments.admission.models import Enforcement
from deployments.admission.rendered import find_admission_problems
from deployments.findings.sidecars import is_in_repositories
from deployments.models import Cluster
from releases.actions.lock_environment import lock_environment
from releases.actions.remove_period import remove_calendar_period
from tests import factories
from tests.deployments.executors.gitops.scenario import freeze, turn, use_repository
from tests.deployments.scenario import run
from tests.support.fake_forge import FakeForge


def test_manual_deployment_is_admitted_only_while_it_is_cleared(scenario):
    scenario.set_executor("manual")
    version = scenario.version()
    deployment = run(scenario.request(version))
    assert [image.version for image in find_approved_images(scenario.staging, deployment)] == [
        version
    ]
    lock_environment(scenario.staging, reason="Audit.", by=factories.admin())
    assert find_approved_images(scenario.staging, deployment) == []


def test_third_party_reference_does_not_undo_a_quarantine(scenario):
    version = scenario.version()
    quarantined = ApprovedImage(version, 1, may_be_set=False)
    entries = build_entries([quarantined], {}, {f"mirror/api@{version.digest}": 2, "redis:7": 2})
    assert entries == {
        "set": {"redis:7": "CR-2"},
        "run": {version.digest: "CR-1", "redis:7": "CR-2"},
    }


def test_signature_covers_the_content_and_the_namespace():
    spec = sign({"mode": "enforce"}, "payments")
    assert is_signed(spec, "payments")
    assert not is_signed(spec, "other")
    assert not is_signed(spec | {"mode": "warn"}, "payments")


def test_docker_hub_sidecars_match_both_spellings():
    assert list_repositories("istio/proxyv2, docker.io/a/b ghcr.io/c/d") == [
        "a/b",
        "docker.io/a/b",
        "docker.io/istio/proxyv2",
        "ghcr.io/c/d",
        "istio/proxyv2",
    ]


@pytest.mark.parametrize("listed", ["library/busybox", "docker.io/library/busybox"])
@pytest.mark.parametrize(
    ("image", "is_allowed"),
    [
        ("busybox", True),
        ("busybox:1", True),
        (f"busybox@sha256:{'0' * 64}", True),
        ("docker.io/busybox:1", True),
        ("library/busybox:1", True),
        ("busybox/other:1", False),
        ("docker.io/busybox/other", False),
        ("busybox:5000/other", False),
        ("busybox-other", False),
    ],
)
def test_official_image_matches_in_every_spelling(listed, image, is_allowed):
    spec = {"run": {}, "repositories": list_repositories(listed)}

    assert bool(find_uncovered(spec, [ImageInUse("Pod x", image)])) != is_allowed
    assert is_in_repositories(image, [listed]) == is_allowed


def test_manifests_that_would_be_rejected_are_reported_before_approval(scenario):
    scenario.set_executor("manual")
    version = scenario.version()
    request = scenario.request(version)

    def find_problems(image, **metadata):
        pod = {
            "kind": "Pod",
            "metadata": {"name": "api", **metadata},
            "spec": {"containers": [{"image": image}]},
        }
        return find_admission_problems(request, [pod], ["redis:7"])

    assert find_problems("api:2") == []
    Enforcement.objects.create(
        environment=scenario.staging,
        namespace="payments",
        mode="enforce",
        probe="rejected",
        allowlist={"run": {}, "repositories": []},
    )
    assert "would reject api:2 in Pod api" in find_problems("api:2")[0]
    assert find_problems(f"api:2@{version.digest}") == find_problems("redis:7") == []
    assert find_problems("api:2", namespace="other") == []
    assert find_problems("api:2", annotations={"helm.sh/hook": "test"}) == []


def test_third_party_images_are_admitted_once_the_deployment_starts(scenario):
    scenario.set_executor("manual")
    request = scenario.request()
    assert find_third_party_images(scenario.staging) == {}
    run(request)
    request.dry_run = {"diff": {"third_party_images": ["redis:7"]}}
    request.save(update_fields=["dry_run"])
    assert find_third_party_images(scenario.staging) == {"redis:7": request.number}


def test_pull_request_is_admitted_only_while_it_is_cleared(scenario, tmp_path):
    with FakeForge(tmp_path) as forge:
        use_repository(scenario, forge.url, pull_requests="github")
        request = scenario.request()
        deployment = turn(request)
        [image] = find_approved_images(scenario.staging, deployment)
        period = freeze(scenario)
        assert find_approved_images(scenario.staging, deployment) == []
        row = Enforcement.objects.create(
            environment=scenario.staging,
            cluster=Cluster.objects.create(name="enforcing"),
            namespace="payments",
            mode="enforce",
            probe="rejected",
            probe_error="Inconclusive.",
            checked_deployment=deployment.pk,
            allowlist={"mode": "enforce", "set": {}},
        )
        assert "Year end" in turn(request).steps.get(verb="apply").sentence
        assert forge.status == "pending"

        remove_calendar_period(period, reason="Over.", by=factories.person("priya"))
        assert "allowlist" in turn(request).steps.get(verb="apply").sentence
        assert forge.status == "pending"
        row.allowlist |= build_entries([image], {}, {})
        row.save()
        turn(request)
        assert forge.status == "success"
