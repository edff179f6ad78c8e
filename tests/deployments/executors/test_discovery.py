"""Executors are discovered from folders and supply all executor-specific behavior themselves."""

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
from tests.support.api_clients import create_api_client

LETTER = {"executor": "registered-letter", "addressee": "the operators"}


@pytest.fixture
def _letters(monkeypatch):
    """Add the example executor to the search path."""
    folder = Path(__file__).with_name("more_executors")
    monkeypatch.setattr(executors, "__path__", [*executors.__path__, str(folder)])
    get_executors.cache_clear()
    yield
    get_executors.cache_clear()


@pytest.fixture
def world(cached_world, _letters):
    return cached_world


def test_built_in_executors_keep_their_order():
    assert list(get_executors()) == [
        "kubernetes",
        "helm",
        "gitops",
        "sagemaker",
        "lambda",
        "seldon",
        "webhook",
        "pipeline",
        "alias",
        "manual",
    ]


def test_custom_executor_is_available_in_api(world):
    path = f"/api/v1/projects/{world.project.slug}/environments/staging/target/"
    oskar = create_api_client(world.oskar)
    response = oskar.put(path, {"executor": LETTER["executor"]})
    assert response.json()["errors"] == {"addressee": ["Name who gets the letter."]}
    too_long = oskar.put(path, {**LETTER, "addressee": "x" * 41})
    assert list(too_long.json()["errors"]) == ["addressee"]
    created = oskar.put(path, LETTER).json()
    assert (created["executor"], created["addressee"]) == tuple(LETTER.values())
    assert (created["cluster"], created["namespace"], created["webhook_url"]) == (None, "", "")
    assert oskar.get(path).json() == created
    schemas = SchemaGenerator().get_schema(public=True)["components"]["schemas"]
    fields = schemas["WantedTargetRequest"]["properties"]
    assert fields["addressee"]["maxLength"] == 40
    assert fields["executor"]["enum"] == [
        "kubernetes",
        "helm",
        "gitops",
        "sagemaker",
        "lambda",
        "seldon",
        "webhook",
        "pipeline",
        "alias",
        "manual",
        "registered-letter",
    ]


def test_custom_executor_is_available_on_pages(world, client):
    client.force_login(world.oskar)
    url_args = [world.project.slug, "staging"]
    form = reverse("deployments:set-target", args=url_args)
    assert "Letter: who gets the letter." in client.get(form).content.decode()
    response = client.post(form, {"executor": LETTER["executor"], "timeout_seconds": 600})
    assert "Name who gets the letter." in response.content.decode()
    client.post(form, {**LETTER, "timeout_seconds": 80 * 24 * 3600})
    assert Target.objects.get(environment=world.staging).options == {"addressee": "the operators"}
    assert 'value="the operators"' in client.get(form).content.decode()
    page = client.get(reverse("deployments:target-settings", args=url_args)).content.decode()
    assert all(text in page for text in ("Letter", "Addressee", "the operators"))
    assert "Bindings" not in page


def test_custom_executor_is_used_in_audit_log_statement_and_deployment(world, client):
    set_target(world.staging, TargetSpec(**LETTER), by=world.oskar)
    event = Event.objects.filter(type="deployments.target_set").latest("stream_seq")
    assert event.facts["data"]["what"] == "a letter to the operators"
    request = world.request()
    target = request.statement.document["target"]
    assert target == {**LETTER, "revision": 2, "timeout_seconds": 600}
    client.force_login(world.tom)
    page = client.get(
        reverse("portal:change-request", args=[request.number]), {"tab": "evidence"}
    ).text
    assert "letter to the operators, revision 2" in page
    deployment = world.start_deployment(request)
    assert deployment.state == "waiting"
    assert [step.title for step in deployment.steps.all()] == ["Write to the operators"]
    response = create_api_client(world.omar).post(
        f"/api/v1/deployments/{deployment.pk}/attest/", {"result": "succeeded"}
    )
    assert response.json()["state"] == "succeeded"


def test_custom_executor_can_block_request_before_approval(world):
    spec = TargetSpec(**{**LETTER, "addressee": "nobody"})
    set_target(world.staging, spec, by=world.oskar)
    request = world.request()
    assert (request.state, request.blocking) == ("blocked", ["Nobody lives there."])


def test_removed_executor_blocks_request(world, monkeypatch):
    set_target(world.staging, TargetSpec(**LETTER), by=world.oskar)
    signed = world.request().statement.document["target"]
    monkeypatch.undo()
    get_executors.cache_clear()
    assert describe_signed_target(signed) == "by registered-letter, revision 2"
    request = world.request()
    assert request.state == "blocked"
    assert "has no executor 'registered-letter'" in request.blocking[0]
    assert get_executor_by_kind("registered-letter").title == "registered-letter"


def test_unknown_target_field_or_executor_is_rejected(world):
    with pytest.raises(TypeError, match="telephone"):
        TargetSpec(executor="manual", telephone="1")
    with pytest.raises(InvalidTarget):
        set_target(world.staging, TargetSpec(executor="telegram"), by=world.oskar)
    assert not Deployment.objects.filter(environment=world.staging, state="running").exists()
