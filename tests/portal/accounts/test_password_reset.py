"""Password reset by email."""

import re

import pytest
from django.test import Client, RequestFactory

from audit.models import Event
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_user import update_user
from catalog.models import User
from devkit.mailbox.keeping import list_messages
from integrations.sso.models import PasswordPolicy
from portal.middleware.request_log import RequestLogMiddleware
from portal.tasks import send_password_reset_link
from tests.portal.accounts.steps import add_app, is_signed_in, sign_in

pytestmark = pytest.mark.core

RESET = "/accounts/password/reset/"
NEW = "four-loud-harbours"


@pytest.fixture
def tom(make):
    return make.person("tom")


@pytest.fixture
def send_link(tom, mailoutbox, settings):
    settings.PUBLIC_URL = "https://gatehouse.example.com"

    def send() -> str:
        send_password_reset_link(tom.pk)
        return re.search(r"https://gatehouse\.example\.com(/\S+)", mailoutbox[-1].body)[1]

    return send


def set_new_password(link: str, password: str = NEW):
    client = Client()
    page = client.get(link, follow=True)
    fields = {"new_password1": password, "new_password2": password}
    return client, client.post(page.request["PATH_INFO"], fields)


def test_link_sets_the_password_once_and_ends_sessions(send_link, events):
    session = sign_in()
    link = send_link()
    assert "too short" in set_new_password(link, "short")[1].text
    client, _ = set_new_password(link)
    assert events()[-1] == "Tom Becker reset their password by email."
    assert (is_signed_in(client), is_signed_in(session)) == (False, False)
    assert "Invalid reset link" in set_new_password(link, "five-loud-harbours")[1].text
    assert is_signed_in(sign_in(password=NEW))
    assert link.split("/")[-2] not in RequestLogMiddleware.format_request(
        RequestFactory().get(link)
    )


def test_reset_does_not_bypass_the_second_factor(send_link):
    add_app(sign_in())
    client, _ = set_new_password(send_link())
    response = client.post("/accounts/login/", {"login": "tom", "password": NEW})
    assert response.url == "/accounts/login/second-factor/"
    assert not is_signed_in(client)


def test_response_does_not_reveal_whether_the_account_exists(
    tom, client, django_capture_on_commit_callbacks
):
    results = []
    for email in ["TOM@example.com", "nobody@example.com"]:
        with django_capture_on_commit_callbacks() as tasks:
            response = client.post(RESET, {"email": email}, follow=True)
        shown = (
            response.redirect_chain,
            [str(message) for message in response.context["messages"]],
        )
        results.append((shown, len(tasks), Event.objects.latest("pk").facts["outcome"]))
    assert results == [(shown, 1, "success"), (shown, 0, "denied")]


def test_requests_for_one_address_are_rate_limited(tom, client):
    statuses = [client.post(RESET, {"email": tom.email}).status_code for _ in range(4)]
    assert statuses == [302, 302, 302, 429]


@pytest.mark.parametrize("reason", ["deactivated", "service account", "no password", "sso only"])
def test_ineligible_user_gets_no_link_and_cannot_use_an_earlier_one(
    tom, admin, send_link, mailoutbox, reason
):
    link, row = send_link(), User.objects.filter(pk=tom.pk)
    {
        "deactivated": lambda: deactivate_user(tom, by=admin),
        "service account": lambda: row.update(kind="service"),
        "no password": lambda: row.update(password="!"),
        "sso only": lambda: PasswordPolicy.objects.create(break_glass_only=True),
    }[reason]()
    send_password_reset_link(tom.pk)
    assert len(mailoutbox) == 1
    assert "Invalid reset link" in set_new_password(link)[1].text


def test_user_who_must_use_sso_cannot_use_their_password(tom, events):
    session = sign_in()
    PasswordPolicy.objects.create(break_glass_only=True)
    assert not is_signed_in(sign_in())
    assert events()[-1] == "A sign-in as tom failed."
    assert session.get("/accounts/reauthenticate/").status_code == 403


def test_user_manager_cannot_redirect_the_link_to_another_address(tom, admin, make, mailoutbox):
    manager = make.person("sofia")
    set_global_permissions(manager, permissions=["manage_people"], by=admin)
    update_user(tom, email="first@example.org", by=User.objects.get(pk=manager.pk))
    send_password_reset_link(tom.pk)
    update_user(tom, email="second@example.org", by=admin)
    send_password_reset_link(tom.pk)
    assert [message.to for message in mailoutbox] == [["second@example.org"]]


def test_demo_keeps_the_link_in_its_mailbox(tom, settings, tmp_path, mailoutbox):
    settings.MESSAGES_STAY_IN, settings.MAILBOX_ROOT = "devkit.mailbox.keeping.keep", str(tmp_path)
    send_password_reset_link(tom.pk)
    (letter,) = list_messages(tom)
    assert (letter["place"], mailoutbox) == (tom.email, [])
    assert set_new_password(letter["messages"][0]["url"])[1].status_code == 302
