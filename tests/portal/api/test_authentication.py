from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from catalog.accounts.tokens import TOKEN_PATTERN, generate_token
from catalog.api.authentication import authenticate_bearer_token
from catalog.models import ApiToken, TokenScope, User
from tests.support.api_clients import create_api_client, create_api_token

pytestmark = pytest.mark.core

ME = "/api/v1/me/"


def get_me(client, token):
    return client.get(ME, headers={"Authorization": f"Bearer {token}"})


def test_generated_token_matches_pattern():
    plain, prefix, digest = generate_token()
    assert TOKEN_PATTERN.fullmatch(plain)
    assert plain.startswith(prefix)
    assert len(prefix) < 16
    assert len(digest) == 64 and plain not in digest


def test_valid_token_authenticates_as_its_account(anonymous_client, plain_user):
    response = get_me(anonymous_client, create_api_token(plain_user)).json()
    assert response["username"] == "anybody"
    assert response["name"] == "Any Body"
    assert response["token"]["scopes"] == list(TokenScope.values)
    assert response["token"]["expires_at"].endswith("Z")


def test_missing_token_returns_401_with_challenge(anonymous_client):
    response = anonymous_client.get(ME)
    assert response.status_code == 401
    assert response["WWW-Authenticate"] == 'Bearer realm="Gatehouse"'
    assert response["Content-Type"] == "application/problem+json"
    assert response.json()["code"] == "not_authenticated"


@pytest.mark.parametrize(
    "invalidate",
    [
        lambda token, user: ApiToken.objects.update(revoked_at=timezone.now()),
        lambda token, user: type(user).objects.filter(pk=user.pk).update(is_active=False),
        lambda token, user: ApiToken.objects.all().delete(),
    ],
    ids=["revoked", "inactive account", "unknown"],
)
def test_unusable_tokens_get_the_same_error(anonymous_client, plain_user, invalidate):
    token = create_api_token(plain_user)
    invalidate(token, plain_user)
    response = get_me(anonymous_client, token)
    assert response.status_code == 401
    assert 'error="invalid_token"' in response["WWW-Authenticate"]
    assert "unknown or revoked" in response.json()["detail"]
    assert token not in response.content.decode()


@pytest.mark.parametrize(
    "token", ["", "gh_", "x" * 46, "gh_" + "é" * 43, "gh_" + "a" * 5000, "gh_a b"]
)
def test_malformed_token_returns_401(anonymous_client, db, token):
    assert get_me(anonymous_client, token.encode().decode("latin-1")).status_code == 401


def test_the_token_and_its_account_take_one_query(anonymous_client, plain_user):
    token = create_api_token(plain_user, last_used_at=timezone.now())
    with CaptureQueriesContext(
        connection,
    ) as queries:
        get_me(anonymous_client, token)
    assert sum("catalog_apitoken" in query["sql"] for query in queries) == 1


def test_last_use_is_not_recorded_by_every_request(anonymous_client, plain_user):
    token = create_api_token(plain_user)
    get_me(anonymous_client, token)
    last_used_at = ApiToken.objects.get().last_used_at
    assert last_used_at is not None
    get_me(anonymous_client, token)
    assert ApiToken.objects.get().last_used_at == last_used_at
    ApiToken.objects.update(last_used_at=last_used_at - timedelta(minutes=11))
    get_me(anonymous_client, token)
    assert ApiToken.objects.get().last_used_at > last_used_at


def test_raw_sql_token_lookup_matches_orm(plain_user):
    token = create_api_token(plain_user)
    user, api_token = authenticate_bearer_token(f"Bearer {token}")
    row = ApiToken.objects.usable().select_related("user").get()
    assert vars(user).keys() == {*vars(row.user), "confirmation_ids", "job_source", "job_starter"}
    for field in User._meta.concrete_fields:
        assert getattr(user, field.attname) == getattr(row.user, field.attname)
    row.refresh_from_db(fields=["last_used_at"])
    for field in ApiToken._meta.concrete_fields:
        if field.name != "last_used_at":
            assert getattr(api_token, field.attname) == getattr(row, field.attname)


def test_token_without_read_scope_cannot_read(plain_user):
    response = create_api_client(plain_user, [TokenScope.ARTIFACTS]).get(ME)
    assert response.status_code == 403
    assert response.json()["required_scope"] == "read"


def test_a_session_has_no_scopes(anonymous_client, plain_user):
    anonymous_client.force_login(plain_user)
    response = anonymous_client.get(ME)
    assert response.status_code == 200
    assert response.json()["token"] is None
