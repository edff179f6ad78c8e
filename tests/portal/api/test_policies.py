import pytest

from releases.models import PolicyVersion
from tests.support.api_scenario import POLICY

POLICIES = "/api/v1/policies/"
VERSIONS = f"{POLICIES}strict/versions/"


@pytest.fixture
def admin(world):
    client = world.as_("admin")
    assert client.post(POLICIES, {"name": "strict", "title": "Strict"}).status_code == 201
    return client


def test_policy_can_be_saved_published_and_activated(world, admin):
    saved = admin.post(VERSIONS, POLICY)
    assert saved.status_code == 201
    assert (saved.json()["version"], saved.json()["state"]) == (1, "draft")
    active_policy_url = world.at("environments/staging/policy/")
    early = admin.put(active_policy_url, {"policy": "strict", "version": 1})
    assert early.status_code == 400, "a draft cannot be activated"
    published = admin.post(f"{VERSIONS}1/publish/")
    assert published.json()["state"] == "published"
    assert published.json()["published_by"] == "admin"
    active = admin.put(active_policy_url, {"policy": "strict", "version": 1})
    assert active.json()["digest"] == saved.json()["digest"]
    stored = world.as_("vera").get(active_policy_url).json()
    [warning] = active.json()["warnings"]
    assert stored | {"warnings": [warning]} == active.json()
    assert "would block a change to payments/staging" in warning
    assert world.as_("vera").get(world.at("environments/production/policy/")).status_code == 404


def test_saving_replaces_draft_but_not_published_version(admin):
    admin.post(VERSIONS, POLICY)
    admin.post(VERSIONS, {**POLICY, "description": "better"})
    assert [row["version"] for row in admin.get(VERSIONS).json()["results"]] == [1]
    admin.post(f"{VERSIONS}1/publish/")
    assert admin.post(VERSIONS, POLICY).json()["version"] == 2
    assert admin.get(f"{VERSIONS}1/").json()["document"]["description"] == "better"
    rows = admin.get(f"{VERSIONS}?state=published").json()["results"]
    assert [row["version"] for row in rows] == [1]


def test_the_document_may_be_wrapped(admin):
    plain, wrapped = admin.post(VERSIONS, POLICY), admin.post(VERSIONS, {"document": POLICY})
    assert wrapped.status_code == 201
    assert wrapped.json()["digest"] == plain.json()["digest"]


def test_policies_are_listed_and_read_by_name(admin, world):
    rows = world.as_("vera").get(f"{POLICIES}?name=strict").json()["results"]
    assert [row["title"] for row in rows] == ["Strict"]
    assert world.as_("vera").get(f"{POLICIES}strict/").json() == rows[0]
    for missing in (f"{POLICIES}lax/", f"{VERSIONS}9/", f"{VERSIONS}99999999999999999999/"):
        assert admin.get(missing).status_code == 404
    assert admin.post(POLICIES, {"name": "strict"}).status_code == 409


@pytest.mark.parametrize(
    "document",
    [
        {},
        [],
        "text",
        None,
        {**POLICY, "schema": "other/v9"},
        {**POLICY, "gates": "none"},
        {**POLICY, "surprise": 1},
        {**POLICY, "gates": [{"name": "g", "evidence": "junit", "expression": "evidence.tests >"}]},
        {**POLICY, "approvals": [{"name": "a", "roles": ["king"], "required": 1}]},
        {**POLICY, "approvals": [{"name": "a", "roles": ["security"], "required": 0}]},
    ],
)
def test_invalid_document_is_rejected_with_errors(admin, document):
    response = admin.generic("POST", VERSIONS, *as_json(document))
    assert response.status_code == 400, response.content
    assert response.json()["code"] == "policy_refused"
    assert response.json()["errors"]["document"]
    assert not PolicyVersion.objects.exists()


def as_json(document):
    import json  # noqa: PLC0415 -- only here

    return json.dumps(document), "application/json"


@pytest.mark.parametrize(
    ("field", "value"), [("name", "Strict"), ("name", 1), ("title", "x" * 101), ("gates", [])]
)
def test_invalid_policy_field_is_named_in_errors(world, field, value):
    response = world.as_("admin").post(POLICIES, {"name": "lax"} | {field: value})
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]


@pytest.mark.parametrize(
    ("body", "error_key"),
    [
        ({"policy": "lax", "version": 1}, "policy"),
        ({"policy": "strict", "version": 9}, "version"),
        ({"policy": "strict", "version": "1"}, "version"),
        ({"policy": "strict", "version": 2**31}, "version"),
        ({"policy": "strict"}, "version"),
        ({"policy": 1, "version": 1}, "policy"),
    ],
)
def test_invalid_activation_field_is_named_in_errors(world, admin, body, error_key):
    admin.post(VERSIONS, POLICY)
    response = admin.put(world.at("environments/staging/policy/"), body)
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]
