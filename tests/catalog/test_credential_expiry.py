"""CI tokens and stored secrets are announced two weeks before they expire."""

import re
from datetime import timedelta

import jwt
import pytest
from django.core import mail
from django.db import transaction
from django.test import Client
from django.utils import timezone

from audit.recording.record import record
from catalog.models import ApiToken
from catalog.secrets.actions import delete_secret, set_secret
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.models import StoredSecret
from catalog.secrets.tasks import report_expiring
from common.credential_expiry import read_expiry
from common.github import read_token_expiry
from tests import factories
from tests.integrations.notifications.helpers import queue_all, send_due
from tests.support.form_values import get_form_values

JWT_KEY = jwt.Key.load("k" * 32, "HS256")

ADMINISTRATORS = [["admin@example.com"], ["oskar@example.com"]]


@pytest.fixture
def project(cached_payments):
    return cached_payments


@pytest.fixture
def account(project):
    return factories.service_account(project, "builder").user


def sign_in(username):
    client = Client()
    client.force_login(factories.person(username))
    return client


def read_inbox(username):
    return sign_in(username).get("/inbox/").text


def call_api(token):
    return Client().get("/api/v1/projects/payments/", headers={"Authorization": f"Bearer {token}"})


def announce():
    """Return the recipients of each message about an expiry."""
    queue_all()
    report_expiring()
    report_expiring()
    queue_all()
    send_due()
    return sorted((row.subject, row.to) for row in mail.outbox if "expires on" in row.subject)


def build_jwt(**lifetime):
    return jwt.encode({"exp": timezone.now() + timedelta(**lifetime)}, JWT_KEY)


@pytest.mark.parametrize(
    ("days", "is_announced"), [(0.01, False), (0.8, True), (13, True), (15, False)]
)
def test_token_is_announced_once_to_administrators(account, days, is_announced):
    token = factories.token(account, days=days)
    outsider = factories.member("lena", factories.project("other"), "project-admin")
    assert ("Replace the token" in read_inbox("oskar")) is is_announced
    assert ("Gatehouse-Token-Expires" in call_api(token)) is is_announced
    assert "Replace the token" not in read_inbox("tom") + read_inbox(outsider.username)
    assert [to for _, to in announce()] == (ADMINISTRATORS if is_announced else [])


def test_audit_endpoints_announce_the_expiry_too(account):
    headers = {"Authorization": f"Bearer {factories.token(account, days=13)}"}
    for url in ("events", "packs", "change-report"):
        assert "Gatehouse-Token-Expires" in Client().get(f"/api/v1/audit/{url}/", headers=headers)


def test_token_is_replaced_without_a_gap(account):
    old, client = factories.token(account, ["read", "changes"], days=3), sign_in("oskar")
    url = f"/service-accounts/builder/tokens/{account.api_tokens.get().pk}/"
    values = get_form_values(client.get(url).context["replace_form"])
    new = client.post("/service-accounts/builder/tokens/", values).context["token"]
    assert account.api_tokens.first().scopes == ["read", "changes"]
    assert [call_api(token).status_code for token in (old, new)] == [200, 200]
    page = client.get(url)
    assert "is in use" in page.text and page.context["form"].initial == {"under_way": "go_on"}
    client.post(f"{url}revoke/")
    assert "Replace the token" not in read_inbox("oskar") and announce() == []


def test_expired_token_gets_its_own_error(account):
    token = factories.token(account)
    ApiToken.objects.update(expires_at=timezone.now())
    response = call_api(token)
    assert response.status_code == 401 and token not in response.text
    assert re.search("of builder expired on .* UTC. Create a new one", response.json()["detail"])


def test_secret_is_announced_until_it_is_rotated(project, account):
    oskar, token = factories.person("oskar"), factories.token(account)
    other = factories.token(factories.service_account(factories.project("other"), "other-ci").user)
    set_secret(project, name="cluster", value=build_jwt(days=5), by=oskar)
    assert "Rotate the secret cluster" in read_inbox("oskar")
    assert "cluster" not in read_inbox("tom")
    assert "Gatehouse-Secret-Expires" in call_api(token)
    assert "Gatehouse-Secret-Expires" not in call_api(other)
    assert [to for _, to in announce()] == ADMINISTRATORS
    set_secret(project, name="cluster", value=build_jwt(days=90), by=oskar)
    assert "Rotate the secret" not in read_inbox("oskar")
    assert "Gatehouse-Secret-Expires" not in call_api(token)


def test_expiry_can_be_entered_without_the_value(project):
    oskar, client = factories.person("oskar"), sign_in("oskar")
    set_secret(project, name="gitlab", value="opaque", by=oskar)
    url, yesterday = "/projects/payments/secrets/gitlab/rotate/", timezone.now() - timedelta(days=1)
    fields = {"expires_at": f"{yesterday:%Y-%m-%dT%H:%M}"}
    assert sign_in("tom").post(url, fields).status_code == 403
    assert client.post(url, fields | {"hosts": "example.com"}).status_code == 422
    assert client.post(url, fields).status_code == 302
    assert StoredSecret.objects.get().version == 1 and "It expired on" in read_inbox("oskar")
    delete_secret(project, "gitlab", by=oskar)
    assert "Rotate the secret" not in read_inbox("oskar")


def test_expiry_of_a_secret_from_an_earlier_version_is_read(project):
    oskar = factories.person("oskar")
    secret, _ = set_secret(project, name="cluster", value=build_jwt(days=5), by=oskar)
    set_secret(project, name="hourly", value=build_jwt(hours=1), by=oskar)
    with transaction.atomic():
        StoredSecret.objects.filter(pk=secret.pk).update(expires_at=None)
        record(SecretEvent.REENCRYPTED, subject=secret, by=oskar)
    [subject] = {subject for subject, _ in announce()}
    assert "The secret cluster" in subject


@pytest.mark.parametrize(
    ("value", "day"),
    [
        ("sv=2024-11-04&se=2030-01-02T03%3A04%3A05Z&sig=abc", "2030-01-02"),
        ("https://a.example/c?se=2030-01-02&sig=abc", "2030-01-02"),
        (f"ci:{jwt.encode({'exp': 1893542400}, JWT_KEY)}", "2030-01-02"),
        ("se=9999-12-31&sig=abc", None),
        ("se=never&sig=abc", None),
        ("a.b.c", None),
        (jwt.encode({"exp": "soon"}, JWT_KEY), None),
        ("-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----", None),
    ],
)
def test_stated_expiry_is_read(value, day):
    expiry = read_expiry(value)
    assert (expiry and str(expiry.date())) == day


@pytest.mark.parametrize("text", ["2030-01-01 12:00:00 UTC", "2030-01-01 07:00:00 -0500"])
def test_github_header_is_read(text):
    expiry = read_token_expiry({"github-authentication-token-expiration": text})
    assert expiry.timestamp() == 1893499200


def test_task_stays_while_nothing_replaces_an_expired_token(account):
    call_api(factories.token(account))
    now = timezone.now()
    account.api_tokens.update(created_at=now - timedelta(days=90), expires_at=now)
    assert "It expired on" in read_inbox("oskar")
    factories.token(account)
    assert "Replace the token" not in read_inbox("oskar")


def test_same_value_keeps_its_expiry_and_an_outdated_form_changes_nothing(project):
    oskar, client = factories.person("oskar"), sign_in("oskar")
    soon, url = timezone.now() + timedelta(days=5), "/projects/payments/secrets/gitlab/rotate/"
    set_secret(project, name="gitlab", value="opaque", expires_at=soon, by=oskar)
    opened = get_form_values(
        client.get(url).context["form"], value="other", expires_at="", hosts=""
    )
    set_secret(project, name="gitlab", value="opaque", by=oskar)
    assert "someone changed the secret" in client.post(url, opened).text
    assert StoredSecret.objects.values_list("version", "expires_at").get() == (2, soon)
    never = client.post(url, {"expires_at": "9999-12-31T12:00"})
    assert never.status_code == 422 and "Leave it empty" in never.text
