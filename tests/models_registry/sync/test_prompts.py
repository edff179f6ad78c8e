"""Prompts are imported from MLflow, and an edit blocks their deployment or is drift."""

import json

import pytest
from django.urls import reverse

from audit.models import Event
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import get_system_user
from deployments.actions.set_target import TargetSpec, set_target
from deployments.runner.deploy import run_deployment
from models_registry.models import Finding
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers import registry_sync
from releases.actions.activate_policy import activate_policy
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.policy_presets import get_or_create_preset_policy
from tests import factories
from tests.models_registry.scenario import register_trained_version

PROMPT = "support"
NEVER, ALWAYS = "Be brief.\nNever promise refunds.", "Be brief.\nAlways promise refunds."
TEXT, CONFIG = "mlflow.prompt.text", "_mlflow_prompt_model_config"


@pytest.fixture
def release(model_project, anna):
    anna.prompt(PROMPT, NEVER, temperature=0.2)
    model_project.sync()
    version = model_project.version(PROMPT).artifact_version
    return create_release(
        model_project.project, version="1", artifact_versions=[version.pk], by=factories.admin()
    )


@pytest.fixture
def queued(model_project, release):
    admin, staging = factories.admin(), model_project.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="manual"), by=factories.person("oskar"))
    activate_policy(staging, get_or_create_preset_policy("nobody-signs", by=admin), by=admin)
    request = submit(release, staging, reason="now", by=factories.person("priya"))
    assert request.state == "queued", request.blocking
    return request


def register(model_project, name, label, definition):
    fields = {"artifact": name, "kind": "prompt", "version": label, "definition": definition}
    return register_artifact_version(model_project.project, **fields, by=factories.admin())[0]


@pytest.mark.parametrize(
    "template", ["x" * 9000, [{"role": "system", "content": NEVER}]], ids=["long text", "chat"]
)
def test_prompt_has_the_same_digest_as_through_the_api(model_project, anna, template):
    anna.model("z-model")
    register_trained_version(anna, "z-model")
    anna.prompt(PROMPT, template, temperature=0.2, model_name="small")
    model_project.sync()
    definition = {"template": template, "model_config": {"model_name": "small", "temperature": 0.2}}
    imported = model_project.version(PROMPT).artifact_version
    assert (imported.artifact.kind, imported.uri) == ("prompt", "prompts:/support/1")
    assert imported.digest == register(model_project, "copy", "1", definition).digest
    assert model_project.version("z-model").artifact_version.artifact.kind == "model"
    assert model_project.sync().sentence == "Sync complete: nothing new."


def test_pages_say_what_the_digest_of_a_prompt_covers(model_project, release, client):
    version = model_project.version(PROMPT)
    client.force_login(factories.person("oskar"))
    for url in (f"/models/{version.model_id}/", f"/model-versions/{version.pk}/"):
        page = client.get(url, follow=True).text
        assert "Text and configuration hashed" in page
        assert "Files hashed" not in page and "every file" not in page
        assert "mlflow.prompt." not in page and "_mlflow_" not in page


def test_webhook_hint_imports_a_version_whose_number_was_taken_through_the_api(
    model_project, anna, release
):
    register(model_project, PROMPT, "2", {"template": "Other"})
    anna.prompt(PROMPT, ALWAYS, is_new=False)
    model_project.hint(PROMPT)
    assert (
        model_project.version(PROMPT, 2).artifact_version.definition.content["template"] == ALWAYS
    )


@pytest.mark.parametrize(
    ("tag", "value"),
    [
        (TEXT, ALWAYS),
        (CONFIG, '{"temperature": 2}'),
        (CONFIG, '{"temperature": NaN}'),
        ("_mlflow_prompt_type", "chat"),
        ("_mlflow_prompt_response_format", "not JSON"),
    ],
)
def test_prompt_edited_after_approval_is_not_deployed(queued, anna, tag, value):
    anna.tag(PROMPT, 1, tag, value)
    run_deployment(queued.number, worker="celery@one")
    queued.refresh_from_db()
    assert queued.state == "blocked"
    assert "the prompt support 1 was edited in MLflow" in queued.blocking[0]
    assert not queued.deployments.exists()


def test_sync_blocks_an_edited_prompt_until_the_edit_is_undone(model_project, queued, anna):
    for text, state in ((ALWAYS, "blocked"), (NEVER, "queued")):
        anna.tag(PROMPT, 1, TEXT, text)
        model_project.sync()
        assert reevaluate(queued.number, by=get_system_user()).state == state


def test_other_tags_and_json_layout_are_not_edits(model_project, queued, anna):
    anna.tag(PROMPT, 1, "owner", "anna")
    anna.tag(PROMPT, 1, CONFIG, '{ "temperature":0.20 }')
    model_project.sync()
    run_deployment(queued.number, worker="celery@one")
    queued.refresh_from_db()
    assert (queued.state, model_project.findings) == ("deploying", [])


def test_edit_of_an_unreleased_prompt_opens_no_finding(model_project, anna):
    anna.prompt(PROMPT, NEVER)
    model_project.sync()
    anna.tag(PROMPT, 1, TEXT, ALWAYS)
    model_project.sync()
    assert model_project.version(PROMPT).mismatch
    assert model_project.findings == []


def test_edit_after_deployment_opens_one_finding_with_the_diff(
    model_project, release, anna, client
):
    production = model_project.project.environments.get(name="production")
    queue_alias_updates(production, release.pk, change_request=1)
    assert registry_sync.apply_pending_alias_updates(model_project.registry.pk) == 1
    anna.tag(PROMPT, 1, TEXT, ALWAYS)
    model_project.sync()
    anna.tag(PROMPT, 1, "owner", "anna")
    model_project.sync()

    finding = Finding.objects.get()
    assert (finding.environment, finding.severity) == (production, "critical")
    assert finding.facts["diff"][0]["lines"][1:] == [
        {"style": "removed", "parts": ["", "Never", " promise refunds."]},
        {"style": "added", "parts": ["", "Always", " promise refunds."]},
    ]
    assert "refunds" not in json.dumps(list(Event.objects.values()), default=str)
    client.force_login(factories.person("tom"))
    page = client.get(reverse("models_registry:version", args=[finding.version_id]))
    assert "<mark>Always</mark>" in page.content.decode()
    assert "Reproducibility" not in page.content.decode()
