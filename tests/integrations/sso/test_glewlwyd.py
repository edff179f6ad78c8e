"""Sign-in through a real OpenID Connect provider."""

import pytest
from django.conf import settings

from catalog.accounts.reauthentication import get_reauthentication_method
from catalog.models import User
from integrations.directory.models import SignInGroups
from integrations.sso.actions.create_provider import create_provider
from integrations.sso.actions.update_provider import update_provider
from integrations.sso.models import ExternalIdentity
from tests import factories
from tests.integrations.sso.helpers import (
    current_username,
    get_provider_url,
    sign_in,
    signed_in_client,
    text_of,
)
from tests.support.glewlwyd import requires_glewlwyd, run_glewlwyd

pytestmark = requires_glewlwyd


@pytest.fixture(scope="module")
def idp(tmp_path_factory):
    callback = f"{settings.PUBLIC_URL}/accounts/sso/company/callback/"
    with run_glewlwyd(tmp_path_factory.mktemp("glewlwyd"), [callback]) as server:
        server.add_user("ada", groups=["platform", "risk"])
        yield server


@pytest.fixture
def fields(idp):
    return {**idp.provider_fields, "create_accounts": True}


def test_sign_in_creates_the_account_and_survives_an_email_change(client, idp, provider):
    idp.add_user("grace", groups=["platform", "risk"])
    assert sign_in(client, idp, "grace")["Location"] == "/projects/"
    grace = User.objects.get(username=current_username(client))
    assert (grace.username, grace.email) == ("grace", "grace@example.com")
    assert not grace.has_usable_password()
    assert SignInGroups.objects.get(user=grace).names == ["platform", "risk"]

    client.logout()
    idp.update_user("grace", email="hopper@example.com")
    sign_in(client, idp, "grace")
    assert current_username(client) == "grace"
    assert User.objects.get(pk=grace.pk).email == "hopper@example.com"
    addresses = set(grace.identities.values_list("value", flat=True))
    assert addresses == {"grace@example.com", "hopper@example.com"}


def test_leaving_the_last_group_takes_effect_at_the_next_sign_in(client, idp, provider):
    idp.add_user("mia", groups=["risk"])
    sign_in(client, idp, "mia")
    assert SignInGroups.objects.get().names == ["risk"]
    idp.update_user("mia", groups=[])
    sign_in(client, idp, "mia")
    assert SignInGroups.objects.get().names == []


def test_required_claim_applies_to_new_and_linked_users(client, idp, provider):
    def require(**claims):
        provider.refresh_from_db()
        update_provider(provider, required_claims=claims, by=factories.admin())
        client.logout()
        return text_of(sign_in(client, idp, "ada"))

    assert "its hd claim is missing" in require(hd=["example.com"])
    assert not User.objects.filter(username="ada").exists()
    require(groups=["audit", "risk"])
    assert current_username(client) == "ada"
    assert "its email claim is ada@example.com" in require(groups=["risk"], email=["x@example.com"])
    assert current_username(client) == ""


def test_test_button_shows_claims_and_changes_nothing(idp, provider):
    admin = signed_in_client(factories.admin())
    url = get_provider_url(admin.post("/identity-providers/company/test/"))
    page = text_of(admin.get(idp.authorize(url, "ada")))
    assert "The response is valid" in page
    assert '"email": "ada@example.com"' in page
    assert current_username(admin) == "admin"
    assert not ExternalIdentity.objects.exists()
    assert not User.objects.filter(username="ada").exists()


def test_provider_without_auth_time_confirms_only_a_first_factor(client, idp, provider):
    """Glewlwyd always sends 0 as the time of authentication."""
    sign_in(client, idp, "ada")
    url = get_provider_url(client.get("/accounts/sso/company/reauthenticate/?next=/projects/"))
    assert "did not report" in text_of(client.get(idp.authorize(url, "ada")))

    add_passkey = "/accounts/security/passkeys/add/"
    url = get_provider_url(client.get(client.get(add_passkey)["Location"]))
    assert "sent no auth_time claim" in text_of(client.get(idp.authorize(url, "ada")))
    assert client.get(add_passkey).status_code == 302

    update_provider(provider, allow_unconfirmed_first_factor=True, by=factories.admin())
    url = get_provider_url(client.get(client.get(add_passkey)["Location"]))
    assert client.get(idp.authorize(url, "ada"))["Location"] == add_passkey
    page = client.get(add_passkey)
    assert page.status_code == 200
    assert get_reauthentication_method(page.wsgi_request) == ""


def test_wrong_client_secret_names_the_fix(client, idp, provider):
    update_provider(provider, client_secret="wrong", by=factories.admin())
    assert "Check the client ID, the client secret" in text_of(sign_in(client, idp, "ada"))
    assert current_username(client) == ""


def test_sign_in_and_test_button_in_a_browser(page, live_server, settings, tmp_path):
    """Browsers enforce the CSP's form-action and SameSite, so the two servers are different sites."""
    settings.PUBLIC_URL = live_server.url
    with run_glewlwyd(tmp_path, [f"{live_server.url}/accounts/sso/company/callback/"]) as idp:
        idp.add_user("ada")
        create_provider(**idp.provider_fields, create_accounts=True, by=factories.admin())
        page.goto("/linked-accounts/")
        page.get_by_role("link", name="Sign in with Company").click()
        idp.sign_in_browser(page, "ada")
        page.get_by_role("button", name="Unlink account").wait_for()

        User.objects.filter(username="ada").update(is_superuser=True)
        page.goto("/identity-providers/company/")
        page.get_by_role("button", name="Test sign-in").click()
        idp.sign_in_browser(page, "ada")
        page.get_by_text("The response is valid").wait_for()
