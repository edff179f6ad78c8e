"""A password set by another user can only be used to choose a new password."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.issue_token import issue_token
from catalog.actions.set_password import set_password
from catalog.errors import NotPermitted
from tests import factories
from tests.support.api_clients import create_api_client

TEMPORARY = "a-temporary-password"


@pytest.fixture
def tom(world, client):
    user = set_password(world.tom, password=TEMPORARY, by=factories.admin())
    client.post("/accounts/login/", {"login": "tom", "password": TEMPORARY})
    return user


def token_fields():
    return {"name": "cli", "scopes": ["read"], "expires_at": timezone.now() + timedelta(days=1)}


def change_password(client, new):
    form = {"oldpassword": TEMPORARY, "password1": new, "password2": new}
    return client.post("/accounts/password/change/", form)


def test_api_denies_access_until_password_is_changed(tom, client):
    response = client.post("/api/v1/me/tokens/", token_fields(), content_type="application/json")
    assert (response.status_code, response.json()["code"]) == (403, "not_permitted")
    assert client.get("/api/v1/projects/").status_code == 403
    assert not tom.api_tokens.exists()
    change_password(client, "four-loud-lighthouses")
    response = client.post("/api/v1/me/tokens/", token_fields(), content_type="application/json")
    assert response.status_code == 201


def test_issue_token_rejects_user_with_temporary_password(tom):
    with pytest.raises(NotPermitted, match="temporary"):
        issue_token(tom, **token_fields(), by=tom)


def test_new_password_must_differ_from_temporary_password(tom, client):
    assert "different from your temporary password" in change_password(client, TEMPORARY).text
    assert client.get("/api/v1/projects/").status_code == 403


def test_existing_tokens_survive_a_password_reset(tom):
    assert create_api_client(tom).get("/api/v1/projects/").status_code == 200
