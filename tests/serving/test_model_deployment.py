"""The model that Gatehouse shows as deployed is the one that the workload loads.

The journeys share one installation, which starts empty, and each creates its own project.
"""

import json
import os
import re

import pytest
from playwright.sync_api import expect

from tests.argocd.server import ARGOCD, NAMESPACE, run_argocd
from tests.cluster.conftest import KUBECONFIG
from tests.journeys.model_tutorial import create_users, run_mlflow
from tests.serving.service import Service
from tests.serving.workload import DEPLOYMENT
from tests.support.fake_forge import TOKEN, FakeForge
from tests.support.fake_reconcilers import build_object
from tests.support.manual_reader import open_reader
from tests.support.programs import find_program

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def mlflow(tmp_path_factory):
    with run_mlflow(tmp_path_factory.mktemp("mlflow")) as url:
        yield url


@pytest.fixture(scope="module")
def installation(browser):
    with open_reader(browser) as reader:
        reader.environment |= {
            "PATH": os.pathsep.join(filter(None, map(os.getenv, ("PATH", "KUBERNETES_BIN")))),
            "OUTGOING_ALLOWED_HOSTS": "127.0.0.1",
            "CARRY_OUT_STEADY_SECONDS": "1",
            "CARRY_OUT_PATIENCE_SECONDS": "10",
        }
        reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
        reader.environment["KUBECONFIG"] = KUBECONFIG
        create_users(reader)
        for name in ("alice", "dana"):
            reader.run(f"gatehouse manage issue_token {name} > token\n")
            token = (reader.directory / "token").read_text().strip()
            reader.environment[f"{name.upper()}_TOKEN"] = token
        yield reader


@pytest.fixture
def reader(installation):
    """Each journey gets a new terminal, because a failed command ends the shell."""
    if terminal := installation.terminals.pop("client", None):
        terminal.communicate(timeout=60)
    return installation


@pytest.fixture
def service(reader, kubectl, mlflow, namespace):
    return Service(reader, kubectl, mlflow, namespace)


@pytest.fixture
def forge(tmp_path):
    """Serves a repository with the real Git, and static files."""
    with FakeForge(tmp_path) as forge:
        yield forge


@pytest.fixture
def _argocd(kubectl, tmp_path_factory):
    with run_argocd(kubectl, KUBECONFIG, tmp_path_factory.mktemp("argocd")):
        yield


def release_and_roll_back(service):
    service.import_live_state()
    service.check_deployed(1, "1.0.0")
    service.deploy_with_button(2)
    service.check_deployed(2, "1.0.0")
    service.ship(model=3)
    service.check_deployed(3, "1.0.0")
    service.ship(image="1.1.0")
    service.check_deployed(3, "1.1.0")
    service.ship(model=4, image="1.2.0")
    service.check_deployed(4, "1.2.0")

    # The Deployment is updated, but its new pod is not admitted.
    service.kubectl("create", "quota", "full", "-n", service.name, "--hard=pods=1")
    service.ship(model=5, image="1.3.0", outcome="failed")
    service.reader.expect_output("exceeded quota")
    service.kubectl("delete", "quota", "full", "-n", service.name)
    service.check_deployed(4, "1.2.0")

    service.reader.follow("Sign in as `dana`, and select **Roll back**.")
    dialog = service.reader.page.get_by_role("dialog")
    expect(dialog).to_contain_text("the target has already restored")
    dialog.get_by_role("link", name=re.compile(r"^1\.1\.0\b")).click()
    expect(dialog).to_contain_text(f"{service.name} 4 → 3")
    service.reader.follow("Enter `Too many errors.` in **Reason**, and select **Roll back**.")
    service.wait_for_end()
    service.check_deployed(3, "1.1.0")


def revert_drift(service):
    variable = f"MODEL_URI=models:/{service.name}/1"
    service.kubectl("set", "env", "-n", service.name, "deployment/api", variable)
    service.wait_for_rollout()
    service.check_workload(1, "1.1.0")
    service.reader.sign_in("dana")
    service.follow_link(service.production, "Review drift")
    service.reader.select("Revert drift")
    service.reader.follow("Enter `Not approved.` in **Reason**, and select **Revert drift**.")
    service.wait_for_end()
    service.check_deployed(3, "1.1.0")


def test_kubernetes(service, kubectl):
    service.checks_predictions = True
    kubectl("apply", "-n", service.name, "-f-", stdin=service.manifest)
    service.create_project("kubernetes.md", executor="kubernetes")
    release_and_roll_back(service)
    revert_drift(service)


@pytest.mark.requires(find_program("helm"), reason="Helm is not installed")
def test_helm(service, reader, forge, tmp_path):
    chart, charts = tmp_path / "api", f"http://127.0.0.1:{forge.port}"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: api\nversion: 1.0.0\n")
    placeholders = {key: f"{{{{ .Values.{key} }}}}" for key in service.values}
    (chart / "templates/api.yaml").write_text(DEPLOYMENT.format(**placeholders))
    values = ",".join(map("=".join, service.values.items()))
    reader.run(f"""
        helm package {chart} --destination {tmp_path}/charts
        helm repo index {tmp_path}/charts --url {charts}
        helm install api {chart} --namespace {service.name} --set {values}
    """)
    forge.files = {f"/{path.name}": path.read_bytes() for path in tmp_path.glob("charts/*")}
    service.create_project(
        "kubernetes.md",
        "helm.md",
        executor="helm",
        helm_release="api",
        chart_source=f"{charts}/api",
    )
    release_and_roll_back(service)
    revert_drift(service)


@pytest.mark.requires(ARGOCD, reason="argocd is not installed (conda-forge: argocd-cli)")
@pytest.mark.usefixtures("_argocd")
def test_gitops(service, reader, kubectl, forge):
    name = service.name
    overlay = {"production/kustomization.yaml": "resources:\n  - ../base\n"}
    forge.repository.commit({"base/api.yaml": service.manifest, **overlay})
    application = build_object("argocd", name, forge.url)
    application["metadata"] = {"name": name, "namespace": NAMESPACE}
    application["spec"]["source"]["path"] = "production"
    kubectl("create", "-f-", stdin=json.dumps(application))
    reader.run(f"""
        kubectl create role {name} -n {NAMESPACE} --verb get --resource applications.argoproj.io
        kubectl create rolebinding {name} -n {NAMESPACE} --role {name} --serviceaccount {name}:gatehouse
        kubectl wait -n {name} deployment/api --for create --timeout 2m
    """)
    (reader.layout.secrets / f"{name}.git").write_text(TOKEN)
    service.create_project(
        "kubernetes.md",
        executor="gitops",
        repository_url=forge.url,
        git_secret=f"{name}.git",
        manifest_format="kustomize",
        manifest_path="production",
        reconciler="argocd",
        reconciler_name=f"{NAMESPACE}/{name}",
    )
    release_and_roll_back(service)
