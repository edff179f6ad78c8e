"""Sign-ins, sign-outs and failed attempts are recorded in the audit log, without passwords."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from audit.models import Event
from audit.privacy.disclosures import get_disclosed_values
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.set_password import set_password
from catalog.models import User
from tests.factories import PASSWORD
from tests.support.unavailable_cache import make_cache_unavailable

LOGIN = "/accounts/login/"


@pytest.fixture
def tom(make):
    return make.person("tom")


def sign_in(client, login="tom", password=PASSWORD):
    return client.post(LOGIN, {"login": login, "password": password})


@pytest.mark.parametrize("login", ["tom", "tom@example.com", "TOM@example.com"])
def test_sign_in_is_recorded(client, tom, events, login):
    assert sign_in(client, login).status_code == 302
    assert client.session["_auth_user_id"] == str(tom.pk)
    assert events() == ["Tom Becker signed in."]
    event = Event.objects.latest("pk")
    assert event.stream == tom.audit_stream
    assert event.facts["source"]["channel"] == "page"
    assert get_disclosed_values([event.pk])[event.pk]["address"] == "127.0.0.1"


def test_sign_out_is_recorded(client, tom, events):
    sign_in(client)
    client.post("/accounts/logout/")
    assert "_auth_user_id" not in client.session
    assert events() == ["Tom Becker signed in.", "Tom Becker signed out."]


@pytest.mark.parametrize("login", ["tom", "tom@example.com"])
def test_failed_sign_in_is_recorded_for_the_account(client, tom, events, login):
    assert sign_in(client, login, "wrong-horse-battery").status_code == 200
    assert "_auth_user_id" not in client.session
    assert events() == [f"A sign-in as {login} failed."]
    event = Event.objects.latest("pk")
    assert (event.stream, event.facts["outcome"]) == (tom.audit_stream, "failure")
    assert event.facts["data"] == {"known": True}


def test_unknown_username_is_recorded_in_system_stream(client, db, events):
    sign_in(client, "mallory", "wrong-horse-battery")
    event = Event.objects.latest("pk")
    assert events() == ["A sign-in as mallory failed."]
    assert event.facts["object"]["id"] == "sys_gatehouse"
    assert event.facts["data"] == {"known": False}


def test_failed_sign_in_entry_omits_username_and_password(client, tom):
    sign_in(client, "tom", "tr1ed-and-failed")
    event = Event.objects.latest("pk")
    assert "tr1ed" not in str(get_disclosed_values([event.pk])[event.pk])
    entry = bytes(event.entry).decode()
    assert "tr1ed" not in entry
    assert '"tom"' not in entry


def test_unstorable_username_does_not_cause_server_error(client, tom):
    response = sign_in(client, "t" * 5000, "wrong-horse-battery")
    assert response.status_code == 200
    response = sign_in(client, "to\x00m", "wrong-horse-battery")
    assert response.status_code == 200


@pytest.mark.parametrize(
    ("proxies", "forwarded_for", "address"),
    [
        (0, "203.0.113.9", "127.0.0.1"),
        (1, "203.0.113.9", "203.0.113.9"),
        (1, "198.51.100.1, 203.0.113.9", "203.0.113.9"),
        (2, "192.0.2.7, 198.51.100.1,203.0.113.9", "198.51.100.1"),
        (2, "203.0.113.9", "127.0.0.1"),
        (1, "somebody", "127.0.0.1"),
        (1, "", "127.0.0.1"),
        (1, "2001:db8::7", "2001:db8::7"),
        (1, "2001:db8::7:443", "2001:db8::7:443"),
        (1, "203.0.113.9:51234", "203.0.113.9"),
        (1, "[2001:db8::7]:51234", "2001:db8::7"),
        (1, "[2001:db8::7]", "2001:db8::7"),
        (1, "unknown:80", "127.0.0.1"),
    ],
)
def test_client_address_comes_from_trusted_proxies_only(
    client, tom, settings, proxies, forwarded_for, address
):
    settings.TRUSTED_PROXIES = proxies
    fields = {"login": "tom", "password": "wrong-horse-battery"}
    client.post(LOGIN, fields, headers={"X-Forwarded-For": forwarded_for})
    event = Event.objects.latest("pk")
    assert get_disclosed_values([event.pk])[event.pk]["address"] == address


def test_rate_limit_does_not_affect_other_clients_behind_proxy(client, tom, settings):
    settings.TRUSTED_PROXIES = 1
    for number in range(11):
        fields = {"login": f"mallory-{number}", "password": "wrong-horse-battery"}
        response = client.post(LOGIN, fields, headers={"X-Forwarded-For": "203.0.113.9"})
    assert "Too many failed login attempts" in response.content.decode()
    fields = {"login": "tom", "password": PASSWORD}
    assert (
        client.post(LOGIN, fields, headers={"X-Forwarded-For": "198.51.100.1"}).status_code == 302
    )


def test_sign_in_and_rate_limit_work_without_cache(client, tom, settings, monkeypatch):
    make_cache_unavailable(settings, monkeypatch)
    assert sign_in(client).status_code == 302
    client.logout()
    for number in range(11):
        fields = {"login": f"mallory-{number}", "password": "wrong-horse-battery"}
        response = client.post(LOGIN, fields)
    assert "Too many failed login attempts" in response.content.decode()
    assert sign_in(client).status_code == 200


def test_deactivated_user_cannot_sign_in(client, tom, events):
    tom.is_active = False
    tom.save()
    sign_in(client)
    assert "_auth_user_id" not in client.session
    assert not [description for description in events() if description.endswith("signed in.")]


def test_deactivation_ends_session(client, make, tom, admin):
    sign_in(client)
    deactivate_user(tom, by=admin)
    assert client.get(reverse("account_change_password")).url.startswith(LOGIN)


def test_password_change_is_recorded_and_keeps_session(client, tom, events):
    sign_in(client)
    new = "five-loud-harbours"
    page = reverse("account_change_password")
    client.post(page, {"oldpassword": PASSWORD, "password1": new, "password2": new})
    assert events()[-1] == "Tom Becker changed the account of Tom Becker: password."
    assert client.session["_auth_user_id"] == str(tom.pk)
    tom.refresh_from_db()
    assert tom.check_password(new)


def test_sign_up_is_disabled(client, db):
    assert client.get("/accounts/signup/").status_code in {200, 404}
    client.post(
        "/accounts/signup/",
        {
            "username": "mallory",
            "email": "m@example.com",
            "password1": PASSWORD,
            "password2": PASSWORD,
        },
    )
    assert not User.objects.filter(username="mallory").exists()


def test_password_set_by_admin_must_be_changed_first(client, tom, admin):
    set_password(tom, password=PASSWORD, by=admin)
    sign_in(client)
    page = reverse("account_change_password")
    assert client.get("/").url == page
    assert "Set a new password" in client.get(page).content.decode()
    new = "five-loud-harbours"
    response = client.post(page, {"oldpassword": PASSWORD, "password1": new, "password2": new})
    assert response.url == "/"
    assert client.get("/").status_code == 200


@pytest.mark.parametrize("login", ["TOM", "TOM@example.com", "nobody"])
def test_accounts_are_looked_up_by_index(client, tom, login):
    with CaptureQueriesContext(connection) as queries:
        sign_in(client, login, "wrong")
    lookups = [row["sql"] for row in queries if 'FROM "catalog_user"' in row["sql"]]
    assert lookups
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL enable_seqscan = off")
        for sql in lookups:
            cursor.execute(f"EXPLAIN {sql.partition(' ORDER BY ')[0]}")
            assert "Index Cond" in str(cursor.fetchall()), sql
