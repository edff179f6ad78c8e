"""``get_session_user`` agrees with Django's ``get_user``."""

import pytest
from django.contrib import auth
from django.http import HttpRequest

from catalog.models import User
from portal.middleware.session_user import get_session_user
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
    requests = [HttpRequest(), HttpRequest()]
    for request in requests:
        request.session = client.session
        request.session.update(session)

    assert get_session_user(requests[0]) == auth.get_user(requests[1])
    assert (get_session_user(requests[0]) == user) is not bool(account or session)
