"""Two projects use one MLflow server: each alias has one owner, and neither learns about the other."""

import pytest
from django.urls import reverse

from audit.models import Event
from catalog.actions.add_identity import add_identity
from catalog.actions.create_environment import create_environment
from catalog.actions.grant_membership import grant_membership
from catalog.actions.update_environment import update_environment
from catalog.models import ConfigChange, Environment, Role
from deployments.actions.check_shared_destinations import check_shared_destinations
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.alias.registry_calls import read_aliases
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import AliasOrder, Finding
from models_registry.sync.alias_targets import find_version_obstacles
from models_registry.sync.aliases import get_environment_alias, queue_alias_updates
from models_registry.sync.status_tags import build_version_link
from models_registry.workers.registry_sync import apply_pending_alias_updates
from releases.actions.create_release import create_release
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.support.api_clients import create_api_client

MODEL = "credit-risk"


def get_production(team):
    return team.project.environments.get(name="production")


def deploy(team, number):
    """Do what follows a verified deployment to production."""
    count = AliasOrder.objects.count() + 1
    versions = [team.version(MODEL, number).artifact_version_id]
    release = create_release(
        team.project, version=f"r{count}", artifact_versions=versions, by=factories.admin()
    )
    queue_alias_updates(get_production(team), release.pk, change_request=count)
    apply_pending_alias_updates(team.registry.pk)


def protect(team):
    update_environment(get_production(team), protected=True, by=factories.admin())


@pytest.fixture
def first(imported_model):
    deploy(imported_model, 1)
    imported_model.sync()
    return imported_model


@pytest.fixture
def join(fake_mlflow):
    def add_project(**spec):
        project = factories.project("pricing")
        factories.member("oskar", project, "project-admin")
        team = RegistryScenario.make(fake_mlflow.url, project, **spec)
        team.sync()
        return team

    return add_project


def test_second_project_needs_no_approval_and_moves_no_alias(first, join, fake_mlflow):
    protect(first)
    second = join()
    extra = create_environment(
        second.project, name="champion", tier="testing", by=factories.admin()
    )
    deploy(second, 2)
    assert fake_mlflow.models[MODEL]["aliases"] == {"champion": 1}
    assert [get_environment_alias(row) for row in (get_production(second), extra)] == ["", ""]
    assert list(Environment.objects.protected()) == [get_production(first)]
    protect(second)
    for team in (first, second):
        check_shared_destinations(team.project.pk)
    assert not ConfigChange.objects.exists()
    assert not Finding.objects.exists()


def test_owner_keeps_moving_its_alias_without_findings_anywhere(first, join, fake_mlflow):
    second = join()
    for number in (2, 1, 2):
        deploy(first, number)
        second.sync()
        first.sync()
    assert fake_mlflow.models[MODEL]["aliases"] == {"champion": 2}
    assert not Finding.objects.exists()


def test_outside_move_is_reported_only_to_the_owner(first, join, anna):
    second = join()
    anna.alias(MODEL, "champion", 2)
    second.sync()
    first.sync()
    assert [(row.project, row.severity) for row in Finding.objects.all()] == [
        (first.project, "critical")
    ]


def test_alias_that_was_read_before_a_later_move_is_no_finding(first, fake_mlflow, anna):
    register_trained_version(anna)
    first.sync()
    deploy(first, 2)
    fake_mlflow.faults.append(lambda call, _: (503, b"", "text/plain"))
    deploy(first, 3)
    fake_mlflow.faults.clear()
    first.sync()
    assert first.findings == []


def test_approved_sharing_opens_no_findings(first, join, fake_mlflow):
    protect(first)
    second = join()
    approved(
        lambda: set_environment_alias(get_production(second), "champion", by=factories.admin()),
        by=factories.person("oskar"),
    )
    deploy(second, 2)
    first.sync()
    assert fake_mlflow.models[MODEL]["aliases"] == {"champion": 2}
    assert not Finding.objects.exists()


def test_unprotected_owner_keeps_its_alias(first, join, fake_mlflow):
    second = join()
    set_environment_alias(get_production(second), "champion", by=factories.admin())
    deploy(second, 2)
    refused = AliasOrder.objects.get(state="refused")
    assert refused.sentence == "Another project owns this alias. Choose another one, or none."
    assert fake_mlflow.models[MODEL]["aliases"] == {"champion": 1}


def test_chosen_alias_replaces_an_unused_default_without_naming_anyone(imported_model, join):
    second = join()
    set_environment_alias(get_production(second), "champion", by=factories.person("oskar"))
    assert get_environment_alias(get_production(imported_model)) == ""
    event = Event.objects.filter(type="models_registry.alias_chosen", project="credit").get()
    assert "pricing" not in str(vars(event))
    assert "oskar" not in str(vars(event))


@pytest.mark.parametrize("choice", ["pattern", "alias", "target"])
def test_another_choice_clears_the_sharing_approval(first, join, fake_mlflow, choice):
    protect(first)
    second, admin = join(), factories.admin()
    production, spec = get_production(second), TargetSpec(executor="alias", alias="champion")
    change = proposed(lambda: set_target(production, spec, by=admin))
    if choice == "pattern":
        second.change(name_pattern="price-*")
    elif choice == "alias":
        set_environment_alias(production, "pricing", by=admin)
    else:
        set_target(production, TargetSpec(executor="alias", alias="pricing"), by=admin)
    change.refresh_from_db()
    assert change.state == "outdated"
    assert not get_production(second).protected


def test_deselected_model_gets_no_alias(first, join, fake_mlflow):
    first.change(name_pattern=MODEL)
    protect(first)
    second = join()
    second.change(name_pattern="price-*")
    production, version = get_production(second), second.version(MODEL, 2).artifact_version
    set_environment_alias(production, "champion", by=factories.admin())
    deploy(second, 2)
    assert fake_mlflow.models[MODEL]["aliases"] == {"champion": 1}
    assert "no longer selects" in find_version_obstacles(production, "champion", [version])[0]
    proposed(lambda: second.change(name_pattern="*"))


def test_deselected_model_keeps_the_alias_that_it_has(first, join, fake_mlflow):
    first.change(name_pattern="other")
    deploy(first, 2)
    assert fake_mlflow.models[MODEL]["aliases"] == {"champion": 2}
    assert get_environment_alias(get_production(join())) == ""


def test_alias_target_ignores_the_alias_of_another_projects_model(first, join, anna):
    production = get_production(join())
    assert not read_aliases(production, "champion")[MODEL].value
    anna.alias(MODEL, "champion", 2)
    assert read_aliases(production, "champion")[MODEL].value == "2"


def test_tags_of_another_project_are_not_shown(first, join, anna, client):
    link = build_version_link(first.version(MODEL).pk)
    tags = {"gatehouse": "deployed (vault)", "gatehouse.url": link, "gatehouse.vault.url": "CR-7"}
    for key, value in {**tags, "team": "risk"}.items():
        anna.tag(MODEL, 1, key, value)
    version = join().version(MODEL)
    client.force_login(factories.admin())
    page = client.get(reverse("models_registry:version", args=[version.pk]), follow=True)
    api = create_api_client(factories.admin()).get(f"/api/v1/model-versions/{version.pk}/")
    assert api.json()["tags"] == {"team": "risk"}
    assert b"vault" not in page.content


def test_linking_a_trainer_needs_approval_only_where_it_matters(first, anna):
    role = Role.objects.get(slug="release-manager")
    grant_membership(first.project, role=role, user=factories.admin(), by=factories.person("oskar"))
    register_trained_version(anna, user="Maya")
    first.sync()
    protect(first)
    admin, noor = (
        factories.admin(),
        factories.member("noor", factories.project("pricing"), "viewer"),
    )
    add_identity(noor, kind="mlflow", value="noor", by=admin)
    proposed(lambda: add_identity(noor, kind="mlflow", value="maya", by=admin))
    proposed(lambda: add_identity(noor, kind="mlflow", value="wandb:noor", by=admin))
    proposed(lambda: add_identity(factories.person("priya"), kind="mlflow", value="p", by=admin))


@pytest.mark.parametrize("was_released", [False, True])
def test_deselected_model_leaves_the_inventory_list_unless_it_was_used(
    imported_model, client, was_released
):
    def is_listed(**filters):
        return bool(client.get("/models/", filters).context["summaries"])

    first = imported_model
    client.force_login(factories.admin())
    if was_released:
        ids = [first.version(MODEL).artifact_version_id]
        create_release(first.project, version="r1", artifact_versions=ids, by=factories.admin())
    first.change(name_pattern="fraud")
    assert (is_listed(), is_listed(q=MODEL)) == (was_released, True)
    first.change(name_pattern="credit-*")
    assert is_listed()
