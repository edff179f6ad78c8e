"""New providers get the safe settings. Older ones keep working, with a warning on the status page."""

import pytest

from integrations.sso.actions.sign_in import authenticate
from integrations.sso.actions.sync_settings import sync_settings
from integrations.sso.claims import read_profile
from integrations.sso.errors import AccountNotLinked
from integrations.sso.models import IdentityProvider
from integrations.sso.validation import EXCEPTION_FIELDS
from portal.system.groups.identity_providers import GROUP
from tests import factories
from tests.integrations.sso.helpers import signed_in_client, text_of
from tests.support.api_clients import create_api_client

pytestmark = [pytest.mark.core, pytest.mark.django_db]
PROVIDERS = "/api/v1/identity-providers/"
GOOGLE = {
    "slug": "google", "name": "Google", "kind": "oidc", "issuer": "https://accounts.google.com",
    "client_id": "gatehouse", "create_accounts": True,
}  # fmt: skip
SAML = {
    "slug": "corp", "name": "Corp", "kind": "saml", "issuer": "urn:corp",
    "metadata_url": "https://sso.example.com/metadata",
}  # fmt: skip


def list_warnings():
    return [component.name for component in GROUP.check() if ": " in component.name]


def sign_up(**claims):
    provider = IdentityProvider.objects.get(slug="google")
    claims = {"sub": "1", "email": "ada@example.com", **claims}
    return authenticate(provider, read_profile(provider, claims))


def test_public_issuer_creates_accounts_only_with_a_required_claim():
    api = create_api_client(factories.admin())
    created = api.post(PROVIDERS, GOOGLE).json()
    assert [created[name] for name in EXCEPTION_FIELDS] == [False] * 3
    assert list_warnings() == ["Google: public issuer"]
    with pytest.raises(AccountNotLinked, match="such as hd for Google"):
        sign_up()
    for invalid in ({"hd": []}, {"hd": "example.com"}, {"": ["a"]}, ["hd"]):
        assert api.patch(f"{PROVIDERS}google/", {"required_claims": invalid}).status_code == 400
    api.patch(f"{PROVIDERS}google/", {"required_claims": {"hd": ["example.com"]}})
    assert list_warnings() == []
    assert sign_up(hd="example.com").email == "ada@example.com"


def test_providers_of_an_earlier_version_keep_working_with_warnings(settings):
    omitted = {name: IdentityProvider._meta.get_field(name).db_default for name in EXCEPTION_FIELDS}
    for entry in (GOOGLE, SAML):
        IdentityProvider.objects.create(**entry, **omitted, from_settings=True)
    settings.SSO_PROVIDERS = [GOOGLE, SAML, {**SAML, "slug": "added", "name": "Added"}]
    assert sync_settings() == {}
    assert list_warnings() == [
        "Corp: reusable subjects",
        "Google: first factor",
        "Google: public issuer",
    ]
    assert sign_up().is_active
    settings.SSO_PROVIDERS = [
        {
            **GOOGLE,
            "allow_unconfirmed_first_factor": False,
            "required_claims": {"hd": ["a.example"]},
        },
        {**SAML, "subject_claim": "employee_id"},
    ]
    assert list_warnings() == []


def test_form_edits_required_claims():
    admin = signed_in_client(factories.admin())
    invalid = admin.post("/identity-providers/new/oidc/", {**GOOGLE, "required_claims": "hd"})
    assert "Use the format claim=value" in text_of(invalid)
    lines = "hd=a.example\r\n hd = b.example\r\n"
    page = admin.post("/identity-providers/new/oidc/", {**GOOGLE, "required_claims": lines}).url
    assert "hd: a.example or b.example" in text_of(admin.get(page))
    assert "hd=a.example\nhd=b.example" in text_of(admin.get(f"{page}edit/"))
    admin.post(f"{page}edit/", GOOGLE)
    assert IdentityProvider.objects.get().required_claims == {}
