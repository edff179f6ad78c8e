"""Invalid OIDC responses, outages and re-authentication."""

import time

import pytest
from django.test import Client

from integrations.directory.models import SignInGroups
from integrations.sso.actions.link_identity import link_accounts
from integrations.sso.actions.update_provider import update_provider
from integrations.sso.claims import read_profile
from integrations.sso.models import ExternalIdentity, IdentityProvider
from integrations.sso.reauthentication import get_reauthentication_methods
from portal.middleware.request_log import RequestLogMiddleware
from portal.system.groups.identity_providers import GROUP
from tests import factories
from tests.integrations.sso.helpers import (
    current_username,
    find_events,
    get_provider_url,
    sign_in,
    text_of,
)
from tests.support.closed_port import CLOSED_URL
from tests.support.oidc_issuer import Signer

LOGIN = "/accounts/sso/company/login/"


def test_invalid_id_tokens_are_rejected(client, idp, provider):
    for options, reason in [
        ({"iss": "https://other.example.com"}, "comes from the issuer 'https://other.example.com'"),
        ({"aud": "other"}, "Audience doesn't match"),
        ({"aud": ["gatehouse", "other"], "azp": "other"}, "another client"),
        ({"nonce": "other"}, "another sign-in attempt"),
        ({"nonce": None}, "another sign-in attempt"),
        ({"exp": None}, 'missing the "exp" claim'),
        ({"sub": "a\x00"}, "no permanent identifier"),
        ({"signer": Signer(curve=True)}, "Signature verification failed"),
        ({"clock_offset": 900}, "seconds in the future. Synchronize the clocks"),
        ({"clock_offset": -900}, "seconds in the past. Synchronize the clocks"),
    ]:
        response = sign_in(client, idp, **options)
        assert response.status_code == 403
        assert reason in text_of(response)
    assert current_username(client) == ""
    assert not ExternalIdentity.objects.exists()
    assert find_events("sso.sign_in_failed")[0]["data"] == {"reason": "invalid_sso_response"}


@pytest.mark.parametrize("offset", [-200, 200])
def test_small_clock_skew_is_tolerated(client, idp, provider, offset):
    sign_in(client, idp, clock_offset=offset)
    assert current_username(client) == "ada"


def test_callback_works_once_and_only_in_the_same_browser(client, idp, provider):
    callback = idp.authorize(client.get(f"{LOGIN}?next=https://other.example.com/")["Location"])
    assert Client().get(callback).status_code == 403
    assert client.get(callback)["Location"] == "/"
    assert client.get(callback).status_code == 403


def test_authorization_code_is_not_logged(rf):
    request = rf.get("/accounts/sso/company/callback/?code=secret")
    assert RequestLogMiddleware.format_request(request) == "GET /accounts/sso/company/callback/?…"


def test_refusal_by_the_provider_is_shown(client, idp, provider):
    callback = idp.authorize(client.get(LOGIN)["Location"])
    assert "did not sign you in: denied" in text_of(client.get(f"{callback}&error=denied"))


def test_disabling_the_provider_ends_attempts_in_progress(client, idp, provider):
    callback = idp.authorize(client.get(LOGIN)["Location"])
    update_provider(provider, enabled=False, by=factories.admin())
    assert "Company is disabled" in text_of(client.get(callback))
    assert client.get(LOGIN).status_code == 404


def test_unreachable_provider_is_explained_and_shown_on_the_status_page(client, provider):
    assert [component.status for component in GROUP.check()] == ["notice"]
    client.get(LOGIN)
    assert [component.status for component in GROUP.check()] == ["good"]
    update_provider(provider, issuer=CLOSED_URL, client_secret="", by=factories.admin())
    response = client.get(LOGIN)
    assert response.status_code == 503
    assert "Cannot reach the identity provider" in text_of(response)
    assert [component.status for component in GROUP.check()] == ["bad"]
    assert client.get("/accounts/login/").status_code == 200


def test_outage_during_the_token_request(client, idp, provider):
    callback = idp.authorize(client.get(LOGIN)["Location"])
    del idp.documents["/token"]
    assert client.get(callback).status_code == 503


def test_discovery_with_another_issuer(client, idp, provider):
    idp.discovery["issuer"] += "/"
    assert "They must match exactly" in text_of(client.get(LOGIN))


def test_token_request_goes_through_the_outgoing_guard(client, idp, provider, settings):
    callback = idp.authorize(client.get(LOGIN)["Location"])
    settings.OUTGOING_ALLOWED_HOSTS = []
    idp.requests.clear()
    assert "OUTGOING_ALLOWED_HOSTS" in text_of(client.get(callback))
    assert idp.requests == []


def test_userinfo_adds_claims_only_for_the_same_subject(client, idp, provider):
    idp.documents["/userinfo"] = {"sub": "other", "email": "ada@example.com"}
    assert "different people" in text_of(sign_in(client, idp, email=None))
    idp.documents["/userinfo"]["sub"] = "id-ada"
    sign_in(client, idp, email=None)
    assert current_username(client) == "ada"


def test_reauthentication_needs_a_new_login_by_the_same_person(client, idp, provider):
    sign_in(client, idp)
    (method,) = get_reauthentication_methods(factories.person("ada"))

    def reauthenticate(**claims):
        url = get_provider_url(client.get(f"{method['url']}?next=/projects/"))
        assert "prompt=login&max_age=" in url
        return client.get(idp.authorize(url, **claims))

    for auth_time in (None, int(time.time()) - 200):
        assert "did not report" in text_of(reauthenticate(auth_time=auth_time))
    assert "as someone else" in text_of(reauthenticate(sub="other"))
    assert "reauthenticated" not in client.session["account_authentication_methods"][-1]
    assert reauthenticate(clock_offset=-200)["Location"] == "/projects/"
    assert client.session["account_authentication_methods"][-1]["reauthenticated"]


def test_first_factor_is_refused_after_an_old_login_or_with_a_password(client, idp, provider):
    def confirm(auth_time):
        start = "/accounts/sso/company/reauthenticate/?next=/accounts/security/passkeys/add/"
        return client.get(idp.authorize(get_provider_url(client.get(start)), auth_time=auth_time))

    link_accounts(provider, subjects={factories.person("tom").username: "2"}, by=factories.admin())
    sign_in(client, idp)
    assert "did not report" in text_of(confirm(int(time.time()) - 200))
    sign_in(client, idp, sub="2", email=None)
    assert "did not report" in text_of(confirm(None))


@pytest.mark.parametrize(
    ("path", "claims", "groups"),
    [
        ("groups", {"groups": "one"}, ["one"]),
        ("groups", {"groups": []}, []),
        ("groups", {}, []),
        ("groups", {"hasgroups": True}, None),
        ("Groups", {"http://schemas.microsoft.com/claims/groups.link": ["url"]}, None),
        ("realm_access.roles", {"realm_access": {}}, []),
        ("groups", {"groups": [1]}, None),
        ("groups", {"groups": ["one"], "_claim_names": {"groups": "src1"}}, None),
        ("groups", {"groups": [], "hasgroups": True}, None),
        ("realm_access.roles", {"realm_access": {"roles": ["one"]}}, ["one"]),
        ("https://example.com/roles", {"https://example.com/roles": {"one": {}}}, ["one"]),
        ("", {"groups": ["one"]}, []),
    ],
)
def test_groups_claim(path, claims, groups):
    assert (
        read_profile(IdentityProvider(groups_claim=path), {"sub": "1", **claims}).groups == groups
    )


def test_missing_groups_claim_removes_groups_unless_userinfo_failed(idp, provider):
    sign_in(Client(), idp, groups=["risk"])
    sign_in(Client(), idp)
    assert SignInGroups.objects.values_list("names", "is_stale").get() == (["risk"], True)
    idp.documents["/userinfo"] = {"sub": "id-ada"}
    sign_in(Client(), idp)
    assert SignInGroups.objects.values_list("names", "is_stale").get() == ([], False)


@pytest.mark.parametrize("name", ["email_verified", "xms_edov"])
def test_unverified_email_address_is_ignored(name):
    def read_email(value):
        claims = {"sub": "1", "email": "ada@example.com", name: value}
        return read_profile(IdentityProvider(), claims).email

    assert {read_email(value) for value in (False, "False", "0", 0, ["false"])} == {""}
    assert {read_email(value) for value in (True, "1", ["true"], None)} == {"ada@example.com"}
