"""A session signs its user in only while it is valid."""

import pytest
from django.contrib import auth

from catalog.models import User
from tests import factories

pytestmark = pytest.mark.django_db


@pytest.mark.parametrize(
    ("account", "session"),
    [
        ({}, {}),
        ({"is_active": False}, {}),
        ({"password": "changed"}, {}),
        ({}, {auth.HASH_SESSION_KEY: ""}),
        ({}, {auth.BACKEND_SESSION_KEY: "removed.Backend"}),
        ({}, {auth.SESSION_KEY: "0"}),
    ],
)
def test_only_a_valid_session_has_a_user(client, account, session):
    user = factories.person("priya")
    client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
    User.objects.filter(pk=user.pk).update(**account)
    stored = client.session
    stored.update(session)
    stored.save()

    request = client.get("/").wsgi_request

    assert (request.user == user) is not bool(account or session)
