"""Deleting a version in the registry is critical if the version is deployed."""

import pytest

from models_registry.models import EnvironmentAlias, Finding
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers.registry_sync import apply_pending_alias_updates
from releases.actions.create_release import create_release
from tests import factories
from tests.models_registry.integrity.scenario import deploy, open_environment

MODEL = "credit-risk"


def get_findings():
    return set(
        Finding.objects.for_models().open().values_list("kind", "severity", "environment__name")
    )


@pytest.mark.parametrize("trigger", ["sync", "webhook"])
@pytest.mark.parametrize("kind", ["version_deleted", "model_deleted", "number_reused"])
@pytest.mark.parametrize("name", [MODEL, "support-prompt"])
def test_deleting_deployed_version_is_critical(imported_model, anna, name, kind, trigger):
    if name != MODEL:
        anna.prompt(name, "Be brief.")
        imported_model.sync()
    staging = open_environment(imported_model.project)
    EnvironmentAlias.objects.create(environment=staging, alias="")
    deploy(staging, imported_model.version(name))
    if kind == "version_deleted":
        anna.delete_version(name, 1)
    else:
        anna.delete_model(name)
    if kind == "number_reused":
        anna.model(name)
    if trigger == "sync":
        imported_model.sync()
    else:
        imported_model.hint(name)
    assert get_findings() == {(kind, "critical", "staging")}


def test_deleting_replaced_version_is_medium(imported_model, anna):
    staging = open_environment(imported_model.project)
    for number in (1, 2):
        deploy(staging, imported_model.version(MODEL, number))
    anna.delete_version(MODEL, 1)
    imported_model.sync()
    assert get_findings() == {("version_deleted", "medium", None)}


def test_deleting_undeployed_model_is_medium(imported_model, anna):
    anna.delete_model(MODEL)
    imported_model.sync()
    assert get_findings() == {("model_deleted", "medium", None)}


def test_deleting_version_that_is_loaded_by_alias_is_critical(imported_model, anna):
    items = [imported_model.version(MODEL).artifact_version_id]
    release = create_release(
        imported_model.project, version="1", artifact_versions=items, by=factories.admin()
    )
    queue_alias_updates(
        imported_model.project.environments.get(name="production"), release.pk, change_request=1
    )
    apply_pending_alias_updates(imported_model.registry.pk)
    imported_model.sync()
    anna.delete_version(MODEL, 1)
    imported_model.sync()
    assert get_findings() == {
        ("version_deleted", "critical", "production"),
        ("alias_removed", "critical", "production"),
    }


def test_next_sync_escalates_open_medium_finding_once(imported_model, anna):
    deploy(open_environment(imported_model.project), imported_model.version(MODEL))
    anna.delete_model(MODEL)
    imported_model.sync()
    Finding.objects.update(severity="medium", environment=None)  # as 0.5.0 stored it
    before = imported_model.events()
    for _ in range(2):
        imported_model.sync()
        assert get_findings() == {("model_deleted", "critical", "staging")}
    assert imported_model.events() == [*before, "models_registry.finding_escalated"]
