"""Records, and the routes by which a tier could be lowered."""

from types import SimpleNamespace

import pytest
from django.db import IntegrityError, connection, transaction

from audit.models import Event
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.declare_artifact import declare_artifact
from catalog.actions.update_project import update_project
from catalog.errors import InvalidInput, NotPermitted
from catalog.protection.errors import ConfigChangeOutdated
from models_registry.inventory.actions.import_records import ImportRow, import_inventory_records
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.tiers import find_risk_tiers
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.factories import person
from tests.models_registry.inventory.helpers import save
from tests.releases.approvals.duties.helpers import delegate
from tests.support.api_clients import create_api_client

URL = "/api/v1/model-inventory/"


def tiers():
    return dict(InventoryModel.objects.values_list("name", "risk_tier"))


def test_new_models_get_a_record_with_the_project_tier(scenario, project):
    scenario.model(), scenario.model(), scenario.version()
    declare_artifact(project, name="churn", kind="model", by=scenario.oskar)
    update_project(project, risk_tier="low", by=scenario.oskar)
    assert tiers() == {"fraud-model": "high", "churn": "high"}


def test_model_recreated_in_the_registry_keeps_its_tier_and_retirement(model_project, anna):
    anna.model("risk")
    model_project.sync()
    save(model_project.project, "risk", risk_tier="critical", lifecycle="retired")
    anna.delete_model("risk")
    model_project.sync()
    anna.model("risk")
    model_project.sync()
    record = model_project.model("risk").artifact.inventory_model
    assert record.name != "risk"
    assert (record.risk_tier, record.lifecycle) == ("critical", "retired")


def test_record_entered_before_its_model_cannot_undercut_the_project(scenario, project):
    record = save(project, risk_tier="low")
    version = scenario.model()
    record.refresh_from_db()
    assert (record.artifact, record.risk_tier) == (version.artifact, "high")


def test_same_files_under_another_name_keep_the_tier(scenario, project):
    version = scenario.model()
    save(project, risk_tier="critical")
    copy = factories.version(project, "other", digest=version.digest, kind="file")
    elsewhere = factories.version(factories.project("lending"), digest=version.digest)
    assert find_risk_tiers([copy, elsewhere]) == {copy.pk: "critical", elsewhere.pk: ""}


def test_lowering_needs_a_second_person(project):
    save(project, risk_tier="critical")
    change = proposed(lambda: save(project, by="admin", risk_tier="low", purpose="Scores."))
    assert tiers() == {"fraud-model": "critical"}
    for username in ("admin", "ines"):
        with pytest.raises(NotPermitted):
            approve_config_change(change, by=person(username))
    approve_config_change(change, by=person("rashid"))
    record = InventoryModel.objects.get()
    assert (record.risk_tier, record.lowered_from, record.purpose) == ("low", "critical", "Scores.")
    assert save(project, risk_tier="high").lowered_from == "critical"
    assert save(project, risk_tier="critical").lowered_at is None


@pytest.mark.parametrize("editor", ["ines", "sofia"], ids=["owner", "delegate"])
def test_owner_cannot_step_down_alone(project, editor):
    delegate(
        SimpleNamespace(admin=factories.admin()), person("ines"), "product-owner", person("sofia")
    )
    save(project, risk_tier="high", owner=person("ines"), validator=person("rashid"))
    change = proposed(lambda: save(project, by=editor, owner=None, validator=None))
    row = ImportRow(2, project.slug, "fraud-model", {"owner": ""})
    with pytest.raises(InvalidInput) as raised:
        import_inventory_records([row], by=person(editor))
    assert "from ines to empty needs a second person" in raised.value.fields["file"][1]
    assert InventoryModel.objects.get().owner == person("ines")
    approve_config_change(change, by=person("oskar"))
    assert InventoryModel.objects.get().owner is None


def test_proposal_does_not_cover_a_tier_raised_since(project):
    save(project, risk_tier="medium")
    change = proposed(lambda: save(project, risk_tier="low"))
    save(project, risk_tier="critical")
    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(change, by=person("rashid"))


def test_reinstating_needs_a_second_person(project):
    assert save(project, risk_tier="low", lifecycle="retired").retired_at
    approved(lambda: save(project, lifecycle="active"), by=person("oskar"))
    assert InventoryModel.objects.get().retired_at is None


def test_database_rejects_an_unaudited_tier_change(scenario):
    scenario.model()
    with pytest.raises(IntegrityError, match="no audit event"), transaction.atomic():  # noqa: PT012 -- fails at the check
        InventoryModel.objects.update(risk_tier="low")
        connection.check_constraints()


@pytest.mark.parametrize(
    ("values", "field"),
    [
        ({"risk_tier": "tiny"}, "risk_tier"),
        ({"risk_tier": ""}, "risk_tier"),
        ({"lifecycle": "gone"}, "lifecycle"),
        ({"purpose": "a\x00"}, "purpose"),
        ({"dependencies": ["fraud-model"]}, "dependencies"),
        ({"dependencies": ["missing"]}, "dependencies"),
        ({"name": " "}, "name"),
        ({"name": "a|b"}, "name"),
    ],
)
def test_invalid_values_name_their_field(project, values, field):
    with pytest.raises(InvalidInput) as caught:
        save(project, **{"risk_tier": "low", **values})
    assert list(caught.value.fields) == [field]


def test_owner_is_a_member_and_not_the_validator(project):
    with pytest.raises(InvalidInput, match="with a role in the project"):
        save(project, risk_tier="low", owner=person("olga"))
    with pytest.raises(InvalidInput, match="different people"):
        save(project, risk_tier="low", owner=person("tom"), validator=person("tom"))


def test_api_adds_lists_and_updates(scenario):
    api = create_api_client(person("ines"))
    body = {"project": "payments", "name": "Bureau", "owner": "tom", "risk_tier": "low"}
    created = api.post(URL, body | {"purpose": "Ask Tom"}, format="json")
    assert (created.status_code, created.json()["artifact"]) == (201, None)
    assert api.post(URL, body, format="json").status_code == 409
    event = Event.objects.get(type="model_inventory.added")
    assert "Tom" not in str(event.facts)

    scenario.model()
    synced = body | {"name": "fraud-model", "dependencies": ["Bureau"]}
    assert api.post(URL, synced, format="json").status_code == 202
    record = api.post(URL, synced | {"risk_tier": "critical"}, format="json").json()
    assert (record["artifact"], record["dependencies"]) == ("fraud-model", ["Bureau"])
    assert api.get(f"{URL}?risk_tier=critical").json()["results"] == [record]

    url = f"{URL}{record['id']}/"
    assert api.patch(url, {"owner": None}, format="json").json()["owner"] is None
    assert api.patch(url, {"risk_tier": "high"}, format="json").status_code == 202
    for field in ("artifact", "name", "project"):
        assert api.patch(url, {field: "other"}, format="json").status_code == 400
    assert api.delete(url).status_code == 405
    assert api.get(url).json()["risk_tier"] == "critical"
