"""Admission policies affect only labeled namespaces, however much of them is installed.

These tests delete cluster-wide resources and restart the API server, so they have a control plane
of their own.
"""

import itertools
import json
import re
import shlex
import shutil
import subprocess

import pytest
import yaml
from django.urls import reverse

from deployments.admission import manifests
from deployments.admission.actions.set_enforcement import set_enforcement
from deployments.admission.models import Enforcement
from deployments.admission.status import get_status
from deployments.admission.worker import check_enforcement
from deployments.models import Cluster
from devkit.control_plane.binaries import find_binaries
from devkit.control_plane.server import ControlPlane
from tests import factories
from tests.cluster.documented_roles import MANUAL
from tests.support.programs import find_program
from tests.support.suites import DRILL_ONLY
from tests.support.wait import wait_for

pytestmark = pytest.mark.slow

CRD, POLICY, BINDING = KINDS = (
    "CustomResourceDefinition",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
)
OBJECTS = list(yaml.safe_load_all(manifests.render_cluster_manifests()))
UNLABELED = ("kube-system", "default")


class Plane:
    """A control plane whose namespace ``shop`` is labeled."""

    def __init__(self, server):
        self.server = server
        self.kubectl("create", "namespace", "shop")
        self.label("enabled")
        wait_for(lambda: not any(map(self.get_error, ("shop", *UNLABELED))))

    def kubectl(self, *arguments, objects=(), check=True):
        command = [find_program("kubectl"), "--kubeconfig", self.server.kubeconfig, *arguments]
        stdin = yaml.safe_dump_all(objects)
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        assert not (check and result.returncode), result.stderr
        return result

    def run(self, verb, *kinds):
        self.kubectl(verb, "-f-", objects=[item for item in OBJECTS if item["kind"] in kinds])

    def label(self, value):
        self.kubectl("label", "--overwrite", "namespace/shop", f"gatehouse.dev/admission={value}")

    def get_error(self, namespace):
        """Return why a pod or a Deployment is rejected, or an empty string."""
        spec = {"containers": [{"name": "app", "image": "registry.example.com/app:1"}]}
        metadata = {"name": "trial", "labels": {"app": "trial"}}
        template = {"metadata": metadata, "spec": spec}
        deployment = {"selector": {"matchLabels": metadata["labels"]}, "template": template}
        with self.server.client(params={"dryRun": "All"}, timeout=30) as client:
            for path, body in (
                (f"/api/v1/namespaces/{namespace}/pods", template),
                (
                    f"/apis/apps/v1/namespaces/{namespace}/deployments",
                    {"metadata": metadata, "spec": deployment},
                ),
            ):
                if (response := client.post(path, json=body)).is_error:
                    return response.text
        return ""

    def assert_only_labeled_namespace_lacks_the_crd(self):
        wait_for(lambda: "paramKind" in self.get_error("shop"), 60)
        assert [self.get_error(namespace) for namespace in UNLABELED] == ["", ""]

    def restart(self):
        """Restart the API server. It rejects everything until it has loaded the policies."""
        self.server.restart_api_server()
        wait_for(lambda: "not yet ready" not in self.get_error("default"), 60)


@pytest.fixture
def plane(tmp_path):
    (tmp_path / "plane").mkdir()
    with ControlPlane(find_binaries(), tmp_path / "plane").running() as server:
        yield Plane(server)


def build_released_objects():
    """Return the objects as 0.3.0 had them: without namespace selectors and a version."""
    objects = json.loads(re.sub(r"; policy=\d+", ";", json.dumps(OBJECTS)))
    for item in objects:
        item["spec"].get("matchConstraints", {}).pop("namespaceSelector", None)
    return objects


def test_missing_crd_affects_only_labeled_namespaces(plane):
    plane.run("apply", POLICY, BINDING)  # as in the first seconds of an installation
    plane.assert_only_labeled_namespace_lacks_the_crd()
    plane.label("break-glass")
    wait_for(lambda: not plane.get_error("shop"))

    plane.label("enabled")
    plane.run("apply", CRD)
    commands = manifests.render_uninstall_commands().replace("\\\n", "").splitlines()
    manual = (MANUAL / "existing-clusters.md").read_text()
    for command in map(shlex.split, commands):
        assert " ".join(command) in " ".join(manual.replace("\\\n", "").split())
        plane.kubectl(*command[1:])
    assert not plane.kubectl("get", ",".join(KINDS), "-oname").stdout
    wait_for(lambda: not plane.get_error("shop"))


def test_outdated_policies_are_reported_until_they_are_applied_again(
    plane, cached_scenario, settings, tmp_path, client
):
    scenario, settings.KUBERNETES_CREDENTIALS_DIR = cached_scenario, tmp_path
    shutil.copy(plane.server.kubeconfig, tmp_path / "kubeconfig")
    cluster = Cluster.objects.create(name="real", credentials="kubeconfig")
    scenario.set_executor("pipeline", cluster=cluster, namespace="shop")
    set_enforcement(scenario.staging, mode="warn", by=scenario.oskar)
    client.force_login(factories.admin())
    names = [scenario.project.slug, "staging"]
    urls = [reverse(f"deployments:{page}", args=names) for page in ("environment", "enforcement")]
    urls.append(reverse("portal:system"))

    def check():
        check_enforcement(Enforcement.objects.get().pk)
        return get_status(Enforcement.objects.get())

    def find_warnings():
        return ["outdated admission policies" in client.get(url).text for url in urls]

    plane.kubectl("apply", "-f-", objects=build_released_objects())
    wait_for(lambda: check().warning, 90, every=0.5)
    assert find_warnings() == [True, True, True]

    plane.run("apply", *KINDS)
    wait_for(lambda: not check().warning, every=0.5)
    assert check().state == "warning"
    assert find_warnings() == [False, False, False]
    plane.run("delete", CRD)
    plane.restart()
    plane.assert_only_labeled_namespace_lacks_the_crd()


@pytest.mark.parametrize(
    "order",
    [
        pytest.param(order, id="-".join(order), marks=DRILL_ONLY)
        for order in itertools.permutations(KINDS)
    ],
)
def test_uninstalling_in_any_order_affects_only_labeled_namespaces(plane, order):
    plane.run("apply", *KINDS)
    wait_for(lambda: plane.get_error("shop"))
    for kind in order:
        plane.run("delete", kind)
        assert [plane.get_error(namespace) for namespace in UNLABELED] == ["", ""]
        plane.restart()
        assert [plane.get_error(namespace) for namespace in UNLABELED] == ["", ""]
    assert not plane.get_error("shop")
