"""Model cards in the REST API, for users and service accounts."""

import json

import pytest

from tests import factories
from tests.releases.cyclonedx_schema import find_schema_errors
from tests.releases.model_card_scenario import CONTENT
from tests.support.api_scenario import upload

pytestmark = pytest.mark.core


@pytest.fixture
def version(world):
    factories.member("mei", world.project, "data-scientist")
    factories.member("viktor", world.project, "validator")
    return factories.version(world.project, "credit-model", kind="model")


@pytest.fixture
def card(version):
    return f"/api/v1/artifact-versions/{version.pk}/card"


COMPLETE_CARD = {"content": CONTENT, "owner": "ines", "risk_tier": "high"}


def test_card_can_be_saved_read_reviewed_and_exported(world, card):
    assert world.as_("mei").get(f"{card}/").status_code == 404
    saved = world.as_("mei").put(f"{card}/", {**COMPLETE_CARD, "expected": 0})
    assert saved.status_code == 200, saved.content
    body = saved.json()
    assert (body["model"], body["revision"], body["is_complete"]) == ("credit-model", 1, True)
    assert body["standing"]["content"] == CONTENT
    assert (body["missing"], body["is_reviewed"], body["is_overdue"]) == ([], False, False)
    assert world.as_("vera").get(f"{card}/").json() == body

    review = world.as_("viktor").post(f"{card}/reviews/", {"revision": 1, "comment": "fine"})
    assert review.status_code == 201, review.content
    assert world.as_("vera").get(f"{card}/").json()["is_reviewed"]

    export = world.as_("vera").get(f"{card}.cdx.json")
    assert export["Content-Type"] == "application/vnd.cyclonedx+json; version=1.7"
    assert (
        export["Content-Disposition"] == 'attachment; filename="credit-model-1.0.0-card.cdx.json"'
    )
    assert find_schema_errors(export.json()) == []
    assert world.as_("vera").get(f"{card}.md").content.startswith(b"---\nlicense: apache-2.0\n")


def test_readme_import_reports_imported_and_skipped_fields(world, card):
    readme = b"---\nlicense: mit\nlanguage: en\n---\n## Direct Use\n\nLoans.\n"
    response = world.ci.post(
        f"{card}/import/", {"file": upload(readme, "README.md")}, format="multipart"
    )
    assert response.status_code == 201, response.content
    revision = response.json()["standing"]
    assert revision["imported"] == {
        "taken": ["License", "Intended use"],
        "replaced": [],
        "kept": [],
    }
    assert [item["path"] for item in revision["left_out"]] == ["language"]
    raw = world.ci.get(f"/api/v1/evidence/{revision['evidence']}/raw/")
    assert b"".join(raw.streaming_content) == readme


def test_json_import_overwrites_fields_only_with_replace(world, card):
    world.as_("mei").put(f"{card}/", {"content": {"overview": "old"}})
    body = {"document": {"model_details": {"overview": "new"}}}
    rejected = world.as_("mei").post(f"{card}/import/", body)
    assert rejected.status_code == 400
    assert "other values for Overview" in rejected.json()["errors"]["document"][0]
    imported = world.as_("mei").post(f"{card}/import/", {**body, "replace": True})
    assert imported.json()["standing"]["imported"]["replaced"] == ["Overview"]


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({"content": {"wisdom": "x"}}, "wisdom"),
        ({"content": {"users": "x"}}, "users"),
        ({"content": "x"}, "content"),
        ({"content": {}, "owner": "nobody"}, "owner"),
        ({"content": {}, "owner": "olga"}, "owner"),
        ({"content": {}, "risk_tier": "huge"}, "risk_tier"),
        ({"content": {}, "note": "x" * 501}, "note"),
        ({"content": {}, "expected": -1}, "expected"),
        ({}, "content"),
    ],
)
def test_invalid_field_is_named_in_errors(world, card, body, field):
    factories.person("olga")
    response = world.as_("mei").put(f"{card}/", body)
    assert response.status_code == 400
    assert field in response.json()["errors"]
    assert world.as_("mei").get(f"{card}/").status_code == 404


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ({"document": {"hello": 1}}, "The JSON file is not a model card"),
        ({"document": "---"}, "The file is not a model card"),
        ({"file": "text"}, ""),
        ({}, "Send either"),
    ],
)
def test_import_rejects_document_that_is_not_a_card(world, card, body, expected):
    response = world.as_("mei").post(f"{card}/import/", body)
    assert response.status_code == 400
    assert expected in json.dumps(response.json()["errors"])


def test_conflicts_and_permission_errors_have_distinct_codes(world, card):
    world.as_("mei").put(f"{card}/", COMPLETE_CARD)
    stale = world.as_("mei").put(f"{card}/", {"content": {}, "expected": 0})
    assert (stale.status_code, stale.json()["code"]) == (409, "card_changed")
    own = world.as_("mei").post(f"{card}/reviews/", {"revision": 1})
    assert (own.status_code, own.json()["code"]) == (403, "own_card")
    by_service_account = world.ci.post(f"{card}/reviews/", {"revision": 1})
    assert (by_service_account.status_code, by_service_account.json()["code"]) == (
        403,
        "not_permitted",
    )
    wrong_role = world.as_("tom").put(f"{card}/", COMPLETE_CARD)
    assert (wrong_role.status_code, wrong_role.json()["code"]) == (403, "not_permitted")


def test_cards_are_listed_for_visible_projects(world, card):
    from django.utils import timezone  # noqa: PLC0415 -- only here

    from releases.models import ModelCard  # noqa: PLC0415 -- only here

    world.as_("mei").put(f"{card}/", COMPLETE_CARD)
    rows = world.as_("vera").get("/api/v1/model-cards/").json()["results"]
    assert [item["model"] for item in rows] == ["credit-model"]
    factories.person("olga")
    assert world.as_("olga").get("/api/v1/model-cards/").json()["results"] == []
    overdue = "/api/v1/model-cards/?overdue=true"
    assert world.as_("vera").get(overdue).json()["results"] == []
    ModelCard.objects.update(next_review_at=timezone.now())
    assert len(world.as_("vera").get(overdue).json()["results"]) == 1
    assert world.as_("vera").get("/api/v1/model-cards/?overdue=false").json()["results"] == []


def test_the_revisions_are_listed_newest_first(world, card):
    world.as_("mei").put(f"{card}/", COMPLETE_CARD)
    world.as_("viktor").put(f"{card}/", {"content": {"task": "x"}, "note": "cut down"})
    rows = world.as_("vera").get(f"{card}/revisions/").json()["results"]
    assert [(row["number"], row["saved_by"]) for row in rows] == [(2, "viktor"), (1, "mei")]


def test_next_card_starts_from_the_previous_one_and_is_reviewed_as_a_diff(world, card, client):
    mei, viktor = world.as_("mei"), world.as_("viktor")
    mei.put(f"{card}/", COMPLETE_CARD)
    viktor.post(f"{card}/reviews/", {"revision": 1})
    mei.patch(f"{card}/", {"content": {"users": ["Never reviewed"]}})
    version = factories.version(world.project, "credit-model", "2", kind="model")
    path = f"/artifact-versions/{version.pk}/card/"

    body = mei.patch(f"/api/v1{path}", {"content": {"tradeoffs": []}}).json()

    assert (body["owner"], body["risk_tier"], body["standing"]["source"]) == (
        "ines",
        "high",
        "copied",
    )
    assert set(CONTENT) - set(body["standing"]["content"]) == {"tradeoffs", "metrics"}
    assert [row.get("digest") for row in body["standing"]["content"]["datasets"]] == [None, None]
    client.force_login(factories.person("viktor"))
    changes = client.get(path).text.partition('id="changes"')[2].partition("<details")[0]
    assert "Never reviewed" in changes
    assert "Slower by 2 ms" in changes
    assert "0.769 (0.75 to 0.79)" in changes
    assert "Mortgages" not in changes
