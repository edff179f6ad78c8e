"""What the import of a Helm release checks and registers."""

import json

import pytest

from deployments.admission.approved import find_test_images, find_third_party_images
from deployments.admission.models import Enforcement
from deployments.executors.helm.executor import EXECUTOR
from deployments.executors.port import PermanentError
from deployments.live_state.deployed_versions import get_deployed_state
from tests import factories
from tests.cluster.helm.scenario import FILES, config_map, drill
from tests.support.oci_registry import package_chart, requires_registry

pytestmark = requires_registry

RBAC = "rbac.authorization.k8s.io"


def join(*objects):
    return "\n---\n".join(item if isinstance(item, str) else json.dumps(item) for item in objects)


def pod(name, image, hook):
    metadata = {"name": name, "annotations": {"helm.sh/hook": hook}}
    spec = {"containers": [{"name": "app", "image": image}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def role(kind, name, resource):
    """Return a role that can read the resource, and its binding."""
    head = {"apiVersion": f"{RBAC}/v1", "metadata": {"name": name}}
    rules = [{"apiGroups": [""], "resources": [resource], "verbs": ["get"]}]
    reference = {"apiGroup": RBAC, "kind": kind, "name": name}
    return (
        head | {"kind": kind, "rules": rules},
        head | {"kind": f"{kind}Binding", "roleRef": reference},
    )


@pytest.fixture
def read_source(shop, real_cluster):
    target = shop.set_target(real_cluster, chart_source=shop.pushed.uri)
    return lambda: EXECUTOR.read_import_source(target)


@drill
@pytest.mark.parametrize(
    ("problem", "message"),
    [
        ("no-release", "does not exist"),
        ("no-source", "Enter the chart source"),
        ("other-chart", "does not reproduce revision 1"),
    ],
)
def test_import_is_refused(shop, real_cluster, problem, message):
    source = "" if problem == "no-source" else shop.pushed.uri
    if problem == "other-chart":
        files = FILES | {"templates/more.yaml": config_map("more")}
        shop.archive.write_bytes(package_chart("shop", files))
    if problem != "no-release":
        shop.install()
    with pytest.raises(PermanentError, match=message):
        EXECUTOR.read_import_source(shop.set_target(real_cluster, chart_source=source))


@pytest.mark.usefixtures("documented_roles")
def test_all_missing_permissions_are_reported_at_once(shop, kubectl, read_source, request):
    name = shop.namespace
    shop.install_with(
        extra=join(*role("ClusterRole", name, "nodes"), *role("Role", "a", "secrets"))
    )
    request.addfinalizer(lambda: kubectl("delete", "clusterrole,clusterrolebinding", name))

    with pytest.raises(PermanentError) as refusal:
        read_source()

    for expected in (
        f"helm-cluster-resources=clusterrolebindings.{RBAC},clusterroles.{RBAC}`",
        f"get, create, patch, escalate, bind on clusterroles.{RBAC} cluster-wide",
        f"get, create, patch on clusterrolebindings.{RBAC} cluster-wide",
        # The account can read Secrets itself, so it may grant that.
        f"get, create, patch on rolebindings.{RBAC}, roles.{RBAC} in namespace {name}",
    ):
        assert expected in refusal.value.sentence


@drill
@pytest.mark.parametrize(
    ("extra", "message"),
    [
        ("{{ if .Release.IsUpgrade }}{{ fail `No.` }}{{ end }}", "cannot render an upgrade"),
        (config_map("Bad", annotations={"helm.sh/hook": "pre-upgrade"}), "next upgrade would fail"),
        (config_map("x", "{{ randAlpha 20 }}"), "differently each time: ConfigMap/x:data.key"),
    ],
    ids=["template", "hook", "random"],
)
def test_next_upgrade_is_checked(shop, read_source, extra, message):
    shop.install_with(extra=extra)
    with pytest.raises(PermanentError, match=message):
        read_source()


@drill
def test_rollback_to_the_installation_can_be_imported(shop, read_source):
    shop.install_with(extra=config_map("x", "{{ .Release.Revision }}"))
    shop.install("--reuse-values")
    shop.install("--reuse-values")
    shop.helm("rollback", "shop", "2")
    assert read_source().facts["revision"] == 4


def test_images_of_hooks_and_tests_do_not_block_the_next_request(shop, real_cluster):
    digest, environment = factories.digest("cleanup"), shop.scenario.staging
    hooks = (
        pod("pinned", f"example.com/cleanup:1@{digest}", "pre-delete"),
        pod("tagged", "example.com/backup:1", "pre-delete"),
    )
    shop.install_with(extra=join(*hooks))

    imported = shop.import_release(real_cluster)

    cleanup = get_deployed_state(environment.pk).by_artifact["cleanup"]
    assert (cleanup.digest, cleanup.verified) == (digest, False)
    assert find_third_party_images(environment) == {"example.com/backup:1": imported.number}
    assert find_test_images(environment) == {"busybox": imported.number}

    Enforcement.objects.create(environment=environment, mode="warn", cluster=real_cluster)
    extra = join(*hooks, pod("smoke", "example.com/smoke:1", "test"))
    request = shop.submit(imported.release, extra=extra)
    assert request.state != "blocked", request.blocking
    assert request.dry_run["diff"]["test_images"] == ["busybox", "example.com/smoke:1"]
    assert "for helm test: example.com/smoke:1." in request.dry_run["diff"]["side_effects"][-1]
