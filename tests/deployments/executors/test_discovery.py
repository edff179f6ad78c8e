"""An executor is a folder: whatever differs between executors is asked of it, and nothing else lists them."""

from pathlib import Path

import pytest
from django.urls import reverse
from drf_spectacular.generators import SchemaGenerator

from audit.models import Event
from deployments import executors
from deployments.actions.set_target import TargetSpec, set_target
from deployments.errors import InvalidTarget
from deployments.executors.registry import get_executor_by_kind, get_executors
from deployments.models import Deployment, Target
from deployments.targets.approval_statement import describe_signed_target
from tests.support.api_clients import client_of

LETTER = {"executor": "registered-letter", "addressee": "the operators"}


@pytest.fixture
def _letters(monkeypatch):
    """One folder more."""
    more = Path(__file__).with_name("more_executors")
    monkeypatch.setattr(executors, "__path__", [*executors.__path__, str(more)])
    get_executors.cache_clear()
    yield
    get_executors.cache_clear()


@pytest.fixture
def world(kept_world, _letters):
    return kept_world


def test_the_executors_stand_in_lists_as_they_always_did():
    assert list(get_executors()) == ["kubernetes", "webhook", "manual"]


def test_one_folder_more_is_an_executor_in_the_api(world):
    path = f"/api/v1/projects/{world.project.slug}/environments/staging/target/"
    oskar = client_of(world.oskar)
    refused = oskar.put(path, {"executor": LETTER["executor"]})
    assert refused.json()["errors"] == {"addressee": ["Name who gets the letter."]}
    too_long = oskar.put(path, {**LETTER, "addressee": "x" * 41})
    assert list(too_long.json()["errors"]) == ["addressee"]
    made = oskar.put(path, LETTER).json()
    assert (made["executor"], made["addressee"]) == tuple(LETTER.values())
    assert (made["cluster"], made["namespace"], made["webhook_url"]) == (None, "", "")
    assert oskar.get(path).json() == made
    described = SchemaGenerator().get_schema(public=True)["components"]["schemas"]
    fields = described["WantedTargetRequest"]["properties"]
    assert fields["addressee"]["maxLength"] == 40
    assert fields["executor"]["enum"] == ["kubernetes", "webhook", "manual", "registered-letter"]


def test_one_folder_more_is_an_executor_on_the_pages(world, client):
    client.force_login(world.oskar)
    place = [world.project.slug, "staging"]
    form = reverse("deployments:set-target", args=place)
    assert "Letter: who gets the letter." in client.get(form).content.decode()
    refused = client.post(form, {"executor": LETTER["executor"], "timeout_seconds": 600})
    assert "Name who gets the letter." in refused.content.decode()
    client.post(form, {**LETTER, "timeout_seconds": 80 * 24 * 3600})
    assert Target.objects.get(environment=world.staging).options == {"addressee": "the operators"}
    assert 'value="the operators"' in client.get(form).content.decode()
    page = client.get(reverse("deployments:environment", args=place)).content.decode()
    assert all(said in page for said in ("Letter", "Addressee", "the operators"))
    assert "Bindings" not in page


def test_one_folder_more_is_an_executor_in_the_log_the_statement_and_the_work(world, client):
    set_target(world.staging, TargetSpec(**LETTER), by=world.oskar)
    event = Event.objects.filter(type="deployments.target_set").latest("stream_seq")
    assert event.facts["data"]["what"] == "a letter to the operators"
    request = world.request()
    target = request.statement.document["target"]
    assert target == {**LETTER, "revision": 2, "timeout_seconds": 600}
    client.force_login(world.tom)
    page = client.get(reverse("portal:change-request", args=[request.number])).content.decode()
    assert "letter to the operators, revision 2" in page
    deployment = world.begun(request)
    assert deployment.state == "waiting"
    assert [step.title for step in deployment.steps.all()] == ["Write to the operators"]
    answer = client_of(world.omar).post(
        f"/api/v1/deployments/{deployment.pk}/attest/", {"result": "succeeded"}
    )
    assert answer.json()["state"] == "succeeded"


def test_what_an_executor_cannot_take_stands_in_the_way_before_anybody_signs(world):
    spec = TargetSpec(**{**LETTER, "addressee": "nobody"})
    set_target(world.staging, spec, by=world.oskar)
    request = world.request()
    assert (request.state, request.blocking) == ("blocked", ["Nobody lives there."])


def test_a_target_whose_executor_is_gone_blocks_instead_of_guessing(world, monkeypatch):
    set_target(world.staging, TargetSpec(**LETTER), by=world.oskar)
    signed = world.request().statement.document["target"]
    monkeypatch.undo()
    get_executors.cache_clear()
    assert describe_signed_target(signed) == "by registered-letter, revision 2"
    request = world.request()
    assert request.state == "blocked"
    assert "has no executor 'registered-letter'" in request.blocking[0]
    assert get_executor_by_kind("registered-letter").title == "registered-letter"


def test_a_field_that_no_executor_has_is_a_mistake_of_the_program(world):
    with pytest.raises(TypeError, match="telephone"):
        TargetSpec(executor="manual", telephone="1")
    with pytest.raises(InvalidTarget):
        set_target(world.staging, TargetSpec(executor="telegram"), by=world.oskar)
    assert not Deployment.objects.filter(environment=world.staging, state="running").exists()
