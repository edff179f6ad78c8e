"""Single sign-on together with second factors and re-authentication at approval."""

import pytest
from django.test import Client

from catalog.models import User
from releases.models import Approval
from tests.integrations.sso.helpers import current_username, get_provider_url, sign_in
from tests.portal.accounts.steps import SECURITY, compute_code

pytestmark = pytest.mark.core


def reauthenticate(client, idp, challenge):
    return client.get(idp.authorize(get_provider_url(client.get(challenge.url))), follow=True)


def test_user_without_a_password_approves_after_a_new_login(cached_scene, client, idp, provider):
    sign_in(client, idp)
    cached_scene.person("ada", "security")
    cached_scene.use_policy(reauthentication="any")
    request = cached_scene.request()
    fields = {"statement_digest": request.statement.digest, "comment": "Fine."}
    challenge = client.post(f"/change-requests/{request.label}/approve/", fields)
    suspended = reauthenticate(client, idp, challenge).context["suspended"]
    client.post(suspended["url"], dict(suspended["fields"]))
    assert Approval.objects.values_list("reauthentication", "comment").get() == ("sso", "Fine.")


def test_second_factor_is_optional_but_enforced_once_added(client, idp, provider, settings):
    settings.MFA_REQUIRED = True
    sign_in(client, idp)
    assert client.get("/projects/").status_code == 200
    assert not User.objects.get(username="ada").has_usable_password()
    url = f"{SECURITY}authenticator-app/add/"
    secret = reauthenticate(client, idp, client.get(url)).context["form"].secret
    assert client.post(url, {"code": compute_code(secret)}, follow=True).context["can_view_codes"]
    assert client.get("/accounts/sso/company/reauthenticate/").status_code == 404

    other = Client()
    challenge = sign_in(other, idp)
    assert current_username(other) == ""
    assert other.post(challenge.url, {"code": compute_code(secret)}).url == "/projects/"
