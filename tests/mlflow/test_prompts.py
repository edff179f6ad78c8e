"""In Chromium with a real MLflow: a prompt change is approved by its diff, and a later edit is drift."""

import io
import os
import subprocess

import pytest
from django.urls import reverse
from playwright.sync_api import expect

from catalog.artifacts.definitions import clean_definition
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from devkit.demo.pipeline import approve_as
from models_registry.actions.vouch import vouch_for_version
from models_registry.workers import registry_sync
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.changes.list_rows import get_change_request_url
from releases.policy_presets import get_or_create_preset_policy
from tests import factories
from tests.e2e.test_onboarding import sign_in
from tests.models_registry.scenario import RegistryScenario
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]

REGISTER = """
import mlflow
for text, temperature in (("Be polite.", 0.7), ("Be polite.\\nNever promise refunds.", 0.2)):
    mlflow.genai.register_prompt("support", text, model_config={"temperature": temperature})
mlflow.genai.register_prompt("support-chat", [{"role": "system", "content": "Hi {{name}}"}])
mlflow.genai.set_prompt_model_config("support", 1, {"temperature": 0.5})
"""
REPORT = b'{"evalId": "1", "results": {"prompts": [{"metrics": {"testPassCount": 48}}]}}'


def request_version(model_project, number, environment):
    admin, row = factories.admin(), model_project.version("support", number)
    vouch_for_version(row, by=admin)
    release = create_release(
        model_project.project,
        version=str(number),
        artifact_versions=[row.artifact_version_id],
        by=admin,
    )
    add_evidence(release, kind="model_tests", stream=io.BytesIO(REPORT), by=admin)
    return submit(release, environment, reason="A new prompt.", by=factories.person("priya"))


def deploy(model_project, request):
    run_deployment(request.number, worker="celery@one")
    submit_manual_result(request.deployments.get().pk, result="succeeded", by=factories.admin())
    registry_sync.apply_pending_alias_updates(model_project.registry.pk)


def test_prompt_is_approved_by_its_diff_and_a_later_edit_is_drift(
    real_mlflow, anna, page, live_server, settings
):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
    environment = real_mlflow.build_client_environment(os.environ)
    command = [str(real_mlflow.python), "-c", REGISTER]
    subprocess.run(command, env=environment, check=True, timeout=240, cwd=real_mlflow.home)
    model_project, admin = (
        RegistryScenario.make(real_mlflow.url, name_pattern="support*"),
        factories.admin(),
    )
    model_project.hint("support-chat")
    chat = {"template": [{"role": "system", "content": "Hi {{name}}"}]}
    assert model_project.version("support-chat").digest == clean_definition("prompt", chat, "")[1]
    model_project.sync()
    production, tom = (
        model_project.project.environments.get(name="production"),
        factories.person("tom"),
    )
    set_target(production, TargetSpec(executor="manual"), by=factories.person("oskar"))
    activate_policy(production, get_or_create_preset_policy("llm-application", by=admin), by=admin)
    first = request_version(model_project, 1, production)
    approve_as(first, tom)
    deploy(model_project, first)

    second = request_version(model_project, 2, production)
    sign_in(page, live_server, tom)
    page.goto(get_change_request_url(second.number))
    section = page.get_by_role("region", name="Prompts and hosted models")
    expect(section.locator(".gh-line-added")).to_have_text(
        ["+ Never promise refunds.", "+ temperature: 0.2"]
    )
    expect(section.locator(".gh-line-removed")).to_have_text("- temperature: 0.5")
    expect(section).to_contain_text("48")
    assert not axe_violations(page)
    with page.expect_response(lambda response: response.request.method == "POST"):
        page.get_by_role("button", name="Approve").first.click()
    deploy(model_project, second)

    # MLflow 3.19 rejects edits of the text, but not of the model configuration.
    anna.tag("support", 2, "_mlflow_prompt_model_config", '{"temperature": 0.9}')
    model_project.sync()
    model = model_project.model("support")
    assert model.aliases == {"champion": 2}
    page.goto(reverse("models_registry:model", args=[model.pk]))
    expect(page.get_by_text("edited in MLflow while deployed to production")).to_be_visible()
    expect(page.locator(".gh-line-added")).to_have_text("+ temperature: 0.9")
    assert not axe_violations(page)
