"""What a chart may install, checked before approval and again before Helm's first change."""

import pytest

from deployments.executors.helm.scope import NAMESPACES_ANNOTATION
from tests.cluster.helm.scenario import config_map, drill
from tests.deployments.scenario import run
from tests.support.oci_registry import requires_registry

pytestmark = requires_registry


def test_objects_are_checked_before_approval(shop, kubectl, read):
    kubectl("label", "namespace", shop.namespace, "pod-security.kubernetes.io/enforce=baseline")
    cluster_wide = "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: x}}"
    for values, message in [
        ({"extra": cluster_wide}, "priorityclasses.scheduling.k8s.io cluster-wide"),
        ({"pod": {"hostNetwork": True}}, "would violate PodSecurity"),
    ]:
        release = shop.scenario.create_release(
            *shop.release.artifact_versions.all(), shop.scenario.model()
        )
        request = shop.submit(release, **values)
        assert request.state == "blocked"
        assert message in request.dry_run["sentence"]
    assert not read("secrets,deployments")["items"]


@drill
@pytest.mark.parametrize(
    ("extra", "message"),
    [
        (config_map("x", namespace="default"), "configmaps in namespace default"),
        (config_map("kube-root-ca.crt"), "does not belong to the Helm release"),
        ("{apiVersion: example.com/v1, kind: Widget, metadata: {name: x}}", "no such kind"),
        (config_map("Not_Valid", annotations={"helm.sh/hook": "pre-install"}), "is invalid"),
    ],
    ids=["other-namespace", "not-owned", "unknown-kind", "invalid-hook"],
)
def test_request_is_blocked(shop, extra, message):
    request = shop.submit(extra=extra)
    assert request.state == "blocked"
    assert message in request.dry_run["sentence"]


@drill
def test_administrator_can_allow_another_namespace(shop, kubectl):
    other = f"{shop.namespace}-other"
    kubectl("create", "namespace", other)
    kubectl("annotate", "namespace", shop.namespace, f"{NAMESPACES_ANNOTATION}={other}")
    try:
        deployment = shop.deploy(extra=config_map("dashboard", namespace=other))
        assert deployment.state == "succeeded", deployment.reason
        kubectl("get", "-n", other, "configmap", "dashboard")
    finally:
        kubectl("delete", "namespace", other, "--wait=false")


def test_helm_is_stopped_before_it_installs_something_else(shop, read):
    lookup = "{{ lookup `v1` `ConfigMap` .Release.Namespace `kube-root-ca.crt` | len }}"

    deployment = shop.deploy(extra=config_map("x", lookup))

    assert deployment.state == "failed"
    assert "renders differently from the approved diff: ConfigMap/x:data.key" in deployment.reason
    assert "Nothing was changed." in deployment.reason
    assert not read("secrets,deployments")["items"]


def test_lookup_in_another_namespace_blocks_the_request(shop):
    request = shop.submit(extra=config_map("x", "{{ lookup `v1` `Secret` `default` `x` | len }}"))
    assert request.state == "blocked"
    assert "but is limited to namespace" in request.dry_run["sentence"]


@drill
def test_generated_password_is_kept(shop, real_cluster, read):
    shop.set_target(real_cluster, unstable_fields="ConfigMap/x:data.key")
    kept = "lookup `v1` `ConfigMap` .Release.Namespace `x` | dig `data` `key` (randAlphaNum 9)"
    extra = config_map("x", f"{{{{ {kept} }}}}")
    assert shop.deploy(extra=extra).state == "succeeded"
    password = read("configmap", "x")["data"]

    assert shop.deploy(extra=extra, greeting="new").state == "succeeded"
    assert read("configmap", "x")["data"] == password


@drill
def test_field_that_kubectl_changed_is_named_and_overwritten(shop, kubectl):
    shop.install()
    kubectl("set", "image", "-n", shop.namespace, "deployment/api", "app=example.com/other:1")
    request = shop.approve(shop.submit(greeting="new"))
    assert "managed by kubectl-set, will be overwritten" in request.dry_run["sentence"]
    assert run(request).state == "succeeded"
