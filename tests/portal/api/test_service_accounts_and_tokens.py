from datetime import timedelta

import pytest
from django.utils import timezone
from rest_framework.test import APIClient

from catalog.models import ApiToken

ME = "/api/v1/me/"


def in_days(days):
    return (timezone.now() + timedelta(days=days)).isoformat()


def token_payload(**changes):
    return {
        "name": "pipeline",
        "scopes": ["read", "artifacts"],
        "expires_at": in_days(30),
    } | changes


def with_token(plain):
    client = APIClient()
    client.credentials(HTTP_AUTHORIZATION=f"Bearer {plain}")
    return client


@pytest.fixture
def tokens(world):
    return f"/api/v1/service-accounts/{world.service_account.user.username}/tokens/"


def test_a_service_account_is_created_listed_read_and_deactivated(world):
    oskar = world.as_("oskar")
    created = oskar.post(
        world.at("service-accounts/"), {"username": "builder", "description": "CI"}
    )
    assert created.status_code == 201
    assert created.json()["project"] == "payments"
    rows = world.as_("vera").get(world.at("service-accounts/")).json()["results"]
    assert rows == [created.json()]
    path = "/api/v1/service-accounts/builder/"
    assert world.as_("vera").get(path).json() == created.json()
    assert world.as_("olga").get(path).status_code == 404
    assert oskar.post(f"{path}deactivate/").json()["is_active"] is False
    active = oskar.get(world.at("service-accounts/?is_active=true")).json()["results"]
    assert active == []


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("username", "Builder"),
        ("username", ""),
        ("username", 1),
        ("description", "x" * 301),
        ("role", "ci"),
    ],
)
def test_invalid_service_account_field_is_named_in_errors(world, field, value):
    response = world.as_("oskar").post(
        world.at("service-accounts/"), {"username": "builder"} | {field: value}
    )
    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]


def test_token_is_shown_once_and_limited_to_its_scopes(world, tokens):
    created = world.as_("oskar").post(tokens, token_payload())
    assert created.status_code == 201
    assert created["Cache-Control"] == "no-store"
    plain = created.json()["token"]
    client = with_token(plain)
    assert client.get(ME).json()["username"] == "payments-ci"
    assert client.post(world.at("artifact-versions/"), world.version_body()).status_code == 201
    denied = client.post(world.at("releases/"), {"version": "1", "artifact_versions": [1]})
    assert (denied.status_code, denied.json()["required_scope"]) == (403, "releases")
    rows = world.as_("oskar").get(tokens).json()["results"]
    assert "token" not in rows[0]
    assert rows[0]["prefix"] == plain[: len(rows[0]["prefix"])]
    assert rows[0]["last_used_at"] is not None


def test_revoked_token_is_rejected_immediately(world, tokens):
    created = world.as_("oskar").post(tokens, token_payload()).json()
    revoke = f"/api/v1/tokens/{created['id']}/revoke/"
    assert world.as_("oskar").post(revoke).json()["revoked_at"] is not None
    assert with_token(created["token"]).get(ME).status_code == 401
    assert world.as_("oskar").post(revoke).status_code == 200, "revoking is idempotent"
    usable = world.as_("oskar").get(f"{tokens}?usable=true").json()["results"]
    assert created["id"] not in [row["id"] for row in usable]
    unusable = world.as_("oskar").get(f"{tokens}?usable=false").json()["results"]
    assert [row["id"] for row in unusable] == [created["id"]]


def test_users_manage_only_their_own_tokens(world):
    vera = world.as_("vera")
    created = vera.post("/api/v1/me/tokens/", token_payload(scopes=["read"])).json()
    assert with_token(created["token"]).get(ME).json()["username"] == "vera"
    assert {row["account"] for row in vera.get("/api/v1/me/tokens/").json()["results"]} == {"vera"}
    foreign = f"/api/v1/tokens/{created['id']}/revoke/"
    assert world.as_("tom").post(foreign).status_code == 404
    assert vera.post(foreign).status_code == 200


def test_token_cannot_issue_token_with_more_scopes(world):
    narrow = world.as_("vera", "read", "admin")
    response = narrow.post("/api/v1/me/tokens/", token_payload(scopes=["read", "approve"]))
    assert response.status_code == 403
    assert not ApiToken.objects.filter(name="pipeline").exists()


@pytest.mark.parametrize(
    ("field", "value", "error_key"),
    [
        ("name", "", "name"),
        ("name", "x" * 101, "name"),
        ("scopes", [], "scopes"),
        ("scopes", ["fly"], "scopes[0]"),
        ("scopes", "read", "scopes"),
        ("scopes", ["approve"], "scopes"),
        ("expires_at", None, "expires_at"),
        ("expires_at", "never", "expires_at"),
        ("expires_at", "2020-01-01T00:00:00Z", "expires_at"),
        ("expires_at", "2999-01-01T00:00:00Z", "expires_at"),
        ("token", "gh_x", "token"),
    ],
)
def test_invalid_token_field_is_named_in_errors(world, tokens, field, value, error_key):
    response = world.as_("oskar").post(tokens, token_payload(**{field: value}))
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]
