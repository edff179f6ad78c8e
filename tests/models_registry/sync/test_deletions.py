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
def test_deleting_deployed_version_is_critical(risk, anna, name, kind, trigger):
    if name != MODEL:
        anna.prompt(name, "Be brief.")
        risk.sync()
    staging = open_environment(risk.project)
    EnvironmentAlias.objects.create(environment=staging, alias="")
    deploy(staging, risk.version(name))
    if kind == "version_deleted":
        anna.delete_version(name, 1)
    else:
        anna.delete_model(name)
    if kind == "number_reused":
        anna.model(name)
    if trigger == "sync":
        risk.sync()
    else:
        risk.hint(name)
    assert get_findings() == {(kind, "critical", "staging")}


def test_deleting_replaced_version_is_medium(risk, anna):
    staging = open_environment(risk.project)
    for number in (1, 2):
        deploy(staging, risk.version(MODEL, number))
    anna.delete_version(MODEL, 1)
    risk.sync()
    assert get_findings() == {("version_deleted", "medium", None)}


def test_deleting_undeployed_model_is_medium(risk, anna):
    anna.delete_model(MODEL)
    risk.sync()
    assert get_findings() == {("model_deleted", "medium", None)}


def test_deleting_version_that_is_loaded_by_alias_is_critical(risk, anna):
    items = [risk.version(MODEL).artifact_version_id]
    release = create_release(
        risk.project, version="1", artifact_versions=items, by=factories.admin()
    )
    queue_alias_updates(
        risk.project.environments.get(name="production"), release.pk, change_request=1
    )
    apply_pending_alias_updates(risk.registry.pk)
    risk.sync()
    anna.delete_version(MODEL, 1)
    risk.sync()
    assert get_findings() == {
        ("version_deleted", "critical", "production"),
        ("alias_removed", "critical", "production"),
    }


def test_next_sync_escalates_open_medium_finding_once(risk, anna):
    deploy(open_environment(risk.project), risk.version(MODEL))
    anna.delete_model(MODEL)
    risk.sync()
    Finding.objects.update(severity="medium", environment=None)  # as 0.5.0 stored it
    before = risk.events()
    for _ in range(2):
        risk.sync()
        assert get_findings() == {("model_deleted", "critical", "staging")}
    assert risk.events() == [*before, "models_registry.finding_escalated"]
