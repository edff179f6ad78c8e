"""End-to-end test from MLflow to KServe with a real MLflow server, web server, worker and browser."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from django.test import Client
from playwright.sync_api import expect

from audit.models import Event
from catalog.actions.add_identity import add_identity
from catalog.models import IdentityKind, get_system_user
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import Finding, ModelVersion
from models_registry.sync.webhooks import build_webhook_url
from releases.actions.activate_policy import activate_policy
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import NAMESPACE, NO_APPROVALS_POLICY, SandboxApi
from tests.support.browser import axe_violations
from tests.support.mlflow_writer import MlflowWriter
from tests.support.wait import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.django_db(transaction=True)]

PIPELINE = Path(__file__).with_name("pipeline.py")
NAME = "credit-journey"
SECRET = "portal-test-secret"
THREE_APPROVALS_POLICY = {
    "schema": "gatehouse.policy/v1",
    "gates": [
        {
            "name": "champion",
            "title": "Better than the champion",
            "applies_to": {"kinds": ["model"]},
            "compare": {
                "metrics": [
                    {"metric": "auc", "greater_is_better": True, "min_absolute_change": "0.01"}
                ]
            },
        }
    ],
    "approvals": [
        {"name": "engineering", "roles": ["developer"], "required": 1},
        {"name": "security", "roles": ["security"], "required": 1},
        {"name": "risk", "roles": ["risk"], "required": 1},
    ],
}


class Pipeline:
    """Runs the training pipeline as a subprocess in MLflow's interpreter."""

    def __init__(self, server):
        self.process = subprocess.Popen(
            [str(server.python), str(PIPELINE)],
            env=server.build_client_environment(os.environ),
            cwd=server.home,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )

    def read_response(self):
        # Skip MLflow's own output, which always contains spaces.
        while line := self.process.stdout.readline():
            if re.fullmatch(r"ready|\d+", line.strip()):
                return line.strip()
        raise AssertionError("The pipeline ended.")

    def call(self, *args):
        print(*args, file=self.process.stdin, flush=True)
        return int(self.read_response())

    def publish(self, *features):
        return self.call("publish", NAME, ",".join(features))

    @property
    def champion(self):
        return self.call("champion", NAME)

    def stop(self):
        with self.process as process:
            process.stdin.close()
            process.wait(30)


@pytest.fixture
def pipeline(real_mlflow):
    pipeline = Pipeline(real_mlflow)
    assert pipeline.read_response() == "ready"
    yield pipeline
    pipeline.stop()


@pytest.fixture
def credit(transactional_db, live_server, live_worker, real_mlflow, settings, tmp_path):
    """Return a project whose MLflow server sends webhooks to Gatehouse."""
    settings.MLFLOW_CREDENTIALS_DIR = str(tmp_path)
    (tmp_path / "credit.webhook").write_text(SECRET)
    project = factories.staffed_project("credit")
    factories.person("wanda")  # The image's author.
    add_identity(
        factories.person("anna"), kind=IdentityKind.MLFLOW, value="anna", by=get_system_user()
    )
    spec = RegistrySpec(
        tracking_url=real_mlflow.url, name_pattern=NAME, webhook_secret="credit.webhook"
    )
    registry = create_registry(project, "main", spec, by=factories.person("oskar"))
    writer = MlflowWriter(real_mlflow.url)
    hook = writer.call(
        "POST",
        "webhooks",
        name="journey",
        url=build_webhook_url(registry, live_server.url),
        secret=SECRET,
        events=[{"entity": "MODEL_VERSION", "action": "CREATED"}],
    )["webhook"]["webhook_id"]
    yield project
    writer.call("DELETE", f"webhooks/{hook}")
    writer.close()


@pytest.fixture
def api(sandbox_cluster):
    api = SandboxApi(sandbox_cluster.url)
    api.namespace()
    return api


@pytest.fixture
def production(credit, api):
    """Return the production environment, targeting the sandbox cluster."""
    environment = credit.environments.get(name="production")
    cluster = create_cluster("sandbox", server=api.url, by=get_system_user())
    spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace=NAMESPACE)
    set_target(environment, spec, by=factories.person("oskar"))
    return environment


@pytest.fixture
def sign_in(page, live_server):
    def signed_in(username):
        client = Client()
        client.force_login(factories.person(username))
        cookie = client.cookies["sessionid"].value
        page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
        page.goto("/")

    return signed_in


def activate(environment, name, document):
    admin = factories.admin()
    activate_policy(environment, factories.policy(name, document), by=admin)


def wait_for_import(number):
    """Wait until the version is imported and has a digest, and return it."""
    versions = ModelVersion.objects.filter(
        model__name=NAME, number=number, artifact_version__isnull=False
    )
    return wait_for(lambda: versions.select_related("artifact_version__artifact").first())


def bind(environment, image, model):
    oskar = factories.person("oskar")
    add_binding(environment, image.artifact, BindingSpec(workload="api", container="app"), by=oskar)
    served = BindingSpec(
        workload="fraud",
        workload_kind="InferenceService",
        model_format="sklearn",
        canary_percents=[20],
        canary_hold_seconds=0,
    )
    set_environment_alias(environment, "champion", by=oskar)
    add_binding(environment, model.artifact, served, by=oskar)


def deploy(environment, version, *versions):
    """Deploy a release under a policy that needs no approvals."""
    release = create_release(
        environment.project,
        version=version,
        artifact_versions=[version.pk for version in versions],
        by=factories.admin(),
    )
    request = submit(release, environment, reason="the first", by=factories.person("priya"))
    wait_for(lambda: ChangeRequest.objects.get(pk=request.pk).state == "deployed")


def test_model_is_deployed_from_mlflow_to_kserve_and_alias_is_updated(
    pipeline, credit, production, api, page, sign_in
):
    pipeline.publish("income")
    first = wait_for_import(1).artifact_version
    image = factories.version(credit, "credit-api", "1.0.0")
    bind(production, image, first)
    activate(production, "nobody-signs", NO_APPROVALS_POLICY)
    deploy(production, "2026.1", image, first)
    wait_for(lambda: Event.objects.filter(type="models_registry.alias_set").exists())
    assert pipeline.champion == 1
    activate(production, "signed-by-three", THREE_APPROVALS_POLICY)
    image = factories.version(credit, "credit-api", "1.1.0")

    # A better version is registered and imported automatically.
    sign_in("priya")
    page.goto("/projects/credit/models/")
    page.get_by_role("link", name=NAME).click()
    pipeline.publish("income", "debt")
    second = wait_for_import(2)
    page.reload()
    page.get_by_role("link", name=re.compile(r"^(version )?2$", re.IGNORECASE)).click()
    page.get_by_text("Champion comparison and reproducibility").click()
    expect(page.locator("#comparison")).to_contain_text(re.compile("auc.*better", re.DOTALL))
    assert axe_violations(page) == []

    # Create a release with the model and an image, and request its deployment.
    page.goto("/projects/credit/new-release/")
    page.get_by_label("Version", exact=True).fill("2026.2")
    for version in (image, second.artifact_version):
        page.locator(f"input[name=artifact_versions][value='{version.pk}']").check()
    page.get_by_role("button", name="Create release").click()
    page.goto("/projects/credit/change-requests/new/")
    page.get_by_label("Release", exact=True).select_option(label="2026.2")
    page.get_by_label("Environment", exact=True).select_option(label="production")
    page.get_by_label("Reason", exact=True).fill("It knows of debts.")
    page.get_by_role("button", name="Submit request").click()
    expect(page.locator("#cr-changes")).to_contain_text(re.compile("auc.*better", re.DOTALL))
    number = ChangeRequest.objects.latest("number").number

    # One user from each approver group reviews and approves.
    for name in ("tom", "sofia", "rashid"):
        sign_in(name)
        page.get_by_role("link", name=re.compile(f"CR-{number}")).first.click()
        expect(page).to_have_url(re.compile(f"CR-{number}/"))
        expect(page.get_by_text(re.compile("auc")).first).to_be_visible()
        page.locator("#decision").get_by_label("Comment").fill(f"{name} has read it.")
        page.get_by_role("button", name="Approve").click()
        expect(page.get_by_text(f"{name} has read it.").first).to_be_visible()

    # A worker deploys the release, and the page updates.
    expect(page.locator("#cr-state")).to_contain_text("Deployed", timeout=45_000)
    assert api.digests() == {image.digest}
    assert api.serves() == {f"{second.download_uri}/"}
    events = Event.objects.filter(stream=f"change-request/{number}")
    assert events.filter(type="deployments.promoted").count() == 1
    assert events.filter(type="deployments.verified").count() == 2

    # The alias is updated without creating a finding.
    wait_for(lambda: Event.objects.filter(type="models_registry.alias_set").count() == 2)
    assert pipeline.champion == 2
    wait_for(lambda: ModelVersion.objects.get(pk=second.pk).aliases == ["champion"])
    page.goto(f"/model-versions/{second.pk}/")
    expect(page.get_by_text("champion", exact=True).first).to_be_visible()
    assert not Finding.objects.exists()
