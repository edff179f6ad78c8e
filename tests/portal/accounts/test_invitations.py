"""Invitations, from the pasted addresses to the new account."""

import re
from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest
from django.db import connection
from django.test import Client, RequestFactory
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from audit.models import Event
from catalog.accounts.tokens import hash_token
from catalog.actions.accept_invitation import accept_invitation
from catalog.actions.create_project import create_project
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.end_membership import end_membership
from catalog.actions.invitations import create_invitation
from catalog.actions.protect_production import protect_production
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.artifacts.author_accounts import find_accounts, find_identity_claims
from catalog.erasure import erase
from catalog.errors import DomainError
from catalog.models import ConfigChange, Invitation, Role, User
from portal.accounts.reset_eligibility import may_reset_password
from portal.middleware.request_log import RequestLogMiddleware
from portal.models import IdempotencyKey
from portal.tasks import send_invitation
from tests import factories
from tests.integrations.sso.conftest import fields, idp, provider
from tests.integrations.sso.helpers import current_username, sign_in, signed_in_client, text_of
from tests.support.api_clients import create_api_client
from tests.support.previews import confirm

__all__ = ["fields", "idp", "provider"]

PAGE, API = "/people/-/invitations/", "/api/v1/invitations/"
ADA = "ada@example.com"
AUTHOR = [("email", ADA)]


@pytest.fixture
def oskar(cached_payments):
    """A project administrator who can create accounts."""
    return set_global_permissions(
        factories.person("oskar"), permissions=["manage_people"], by=factories.admin()
    )


@pytest.fixture
def link(cached_payments, oskar):
    return create_invitation(
        email=ADA, project=cached_payments, role=Role.objects.get(slug="developer"), by=oskar
    )


def accept(url, client=None, username="ada"):
    client = client or Client()
    page = client.get(url)["Location"]
    assert page == "/accounts/invitation/"
    passwords = dict.fromkeys(["password", "password_again"], factories.PASSWORD)
    return client.post(page, {"username": username, "full_name": "Ada", **passwords}, follow=True)


def get_roles():
    return [row.role.slug for row in User.objects.get(email=ADA).memberships.all()]


def preview(user, emails, role="viewer"):
    data = {"emails": emails, "project": "payments", "role": role}
    return signed_in_client(user).post(PAGE, data)


def invite_again(user, role="security"):
    return confirm(preview(user, ADA, role)).context["invitation_links"][0]


def test_preview_writes_nothing_and_keeps_the_list(oskar):
    text = f"Name,Email\nAda,{ADA}\ntom\noskar\nsofia"
    page = preview(oskar, text, "developer")
    assert [row[-1] for row in page.context["preview"].rows] == [
        "Gets an invitation",
        "Already has the role",
        "Is skipped, because you cannot assign a role to yourself",
        "Gets the role",
    ]
    assert [row.text for row in page.context["preview"].ignored] == ["Name,Email"]
    form = page.client.post(PAGE, dict(page.context["fields"], edit_list="on")).context["form"]
    assert form["emails"].value() == text and not Invitation.objects.exists()
    assert confirm(page).status_code == 201 and oskar.memberships.count() == 1


def test_changed_result_needs_another_confirmation(oskar):
    page = preview(oskar, ADA)
    factories.person("ada")
    page = confirm(page)
    assert "has changed since" in text_of(page) and get_roles() == []
    confirm(page)
    assert get_roles() == ["viewer"]


def test_preview_and_confirmation_need_permission(oskar):
    tom, page = factories.person("tom"), preview(oskar, ADA)
    set_global_permissions(tom, permissions=["manage_people"], by=factories.admin())
    set_global_permissions(oskar, permissions=[], by=factories.admin())
    assert preview(tom, ADA).status_code == confirm(page).status_code == 403


def test_preview_has_a_constant_query_count(oskar):
    counts = []
    for size in (1, 1, 20):
        people = [factories.person(f"user{number}") for number in range(size)]
        text = "\n".join(f"{row.username}\n{row.email}\nnew.{row.email}" for row in people)
        with CaptureQueriesContext(connection) as queries:
            assert len(preview(oskar, text).context["preview"].rows) == 2 * size
        counts.append(len(queries))
    assert counts[1] == counts[2]


@pytest.mark.parametrize("used", [0, 1])
def test_second_invitation_adds_its_role_to_both_links(link, oskar, used):
    accept([link, invite_again(oskar)][used].url)
    assert sorted(get_roles()) == ["developer", "security"]


@pytest.mark.parametrize("cause", ["expiry", "revocation"])
def test_invitations_end_separately(link, oskar, cause):
    second = invite_again(oskar)
    if cause == "expiry":
        Invitation.objects.filter(pk=link.invitation.pk).update(expires_at=timezone.now())
    else:
        page = signed_in_client(oskar).post(f"{PAGE}{link.invitation.pk}/revoke/", follow=True)
        assert "other invitations still work" in text_of(page)
    assert accept(link.url).status_code == 404
    assert ("did not get its role" in text_of(accept(second.url))) == (cause == "expiry")
    assert get_roles() == ["security"]


def test_each_invited_role_is_reviewed(link, oskar, cached_payments):
    protect_production(cached_payments, by=oskar)
    assert "A reviewer must approve" in text_of(preview(oskar, ADA, "security"))
    accept(invite_again(oskar).url)
    assert get_roles() == []
    for change in ConfigChange.objects.pending():
        approve_config_change(change, by=factories.person("priya"))
    assert sorted(get_roles()) == ["developer", "security"]


def test_invitation_to_a_hidden_project_is_neither_shown_nor_collected(oskar):
    admin, role = factories.admin(), Role.objects.get(slug="developer")
    hidden = create_project(slug="merger", name="Merger", risk_tier="low", by=admin)
    before = preview(oskar, ADA).context["preview"]
    create_invitation(email=ADA, project=hidden, role=role, by=admin)
    assert preview(oskar, ADA).context["preview"] == before
    assert "Merger" not in text_of(accept(invite_again(oskar).url))
    assert get_roles() == ["security"]


def test_page_invites_new_addresses_and_adds_existing_users(oskar):
    factories.person("olga")
    client = signed_in_client(oskar)
    page = confirm(preview(oskar, f"{ADA}; olga@example.com"))
    assert (
        "Added the role Viewer for Olga Petrova" in text_of(page)
        and "no-store" in page["Cache-Control"]
    )
    [first] = page.context["invitation_links"]
    assert first.url not in text_of(client.get(PAGE))
    [second] = client.post(f"{PAGE}{first.invitation.pk}/reissue/").context["invitation_links"]
    assert accept(first.url).status_code == 404
    assert Client().get(second.url, follow=True).status_code == 200
    client.post(f"{PAGE}{second.invitation.pk}/revoke/")
    assert accept(second.url).status_code == 404


def test_copied_link_works_once_and_does_not_verify_the_address(link, oskar):
    assert Client().get(link.url, follow=True).status_code == 200
    assert "You have the role Developer" in text_of(accept(link.url))
    assert accept(link.url, username="other").status_code == 404
    ada = User.objects.get(email=ADA)
    assert ada.last_login and not may_reset_password(ada) and not find_accounts(AUTHOR)
    assert [claim.user for claim in find_identity_claims(AUTHOR)[AUTHOR[0]]] == [ada]
    client = signed_in_client(oskar)
    assert "Verify address" in text_of(client.get("/people/ada/"))
    client.post("/people/ada/identities/", {"kind": "email", "value": ADA})
    assert may_reset_password(ada) and find_accounts(AUTHOR) and not find_identity_claims(AUTHOR)


def test_emailed_link_verifies_the_address_and_uses_up_the_copied_one(link, mailoutbox):
    for _ in range(2):
        send_invitation(link.invitation.pk)
    [mail] = mailoutbox
    accept(re.search(r"http\S+", mail.body)[0])
    assert may_reset_password(find_accounts(AUTHOR)[AUTHOR[0]])
    assert accept(link.url, username="other").status_code == 404


def test_token_is_neither_stored_nor_logged(oskar):
    api, body = create_api_client(oskar), {"email": ADA, "project": "payments", "role": "viewer"}
    url = api.post(API, body, HTTP_IDEMPOTENCY_KEY="once").json()["url"]
    assert api.post(API, body, HTTP_IDEMPOTENCY_KEY="once").json()["url"] is None
    events = [event.facts for event in Event.objects.filter(stream__startswith="invitation/")]
    stored = [
        events,
        api.get(API).json(),
        Invitation.objects.values().get(),
        bytes(IdempotencyKey.objects.get().body),
        RequestLogMiddleware.format_request(RequestFactory().get(url)),
    ]
    assert url.partition("=")[2] not in str(stored) and events and ADA not in str(events)
    assert create_api_client(factories.person("tom")).get(API).status_code == 403
    assert api.post(API, {"email": "Tom@example.com"}).status_code == 409
    for invalid in ({"email": "ada"}, {"email": ADA, "role": "viewer"}, body | {"role": "none"}):
        assert api.post(API, invalid).status_code == 400


def test_link_never_opens_or_imitates_an_existing_account(link, oskar):
    assert accept(link.url, signed_in_client(oskar)).status_code == 403
    for username in ("TOM", "tom@example.com", "future@example.com"):
        assert accept(link.url, username=username).context["form"].errors["username"]
    ada, client = factories.person("ada"), Client()
    assert accept(link.url, client, "other").status_code == 409
    assert (current_username(client), get_roles()) == ("", [])
    erase(ada)
    assert not Invitation.objects.exists()


@pytest.mark.parametrize("cause", ["expiry", "deactivation", "permission"])
def test_link_ends(link, oskar, cause):
    if cause == "expiry":
        Invitation.objects.update(expires_at=timezone.now())
    elif cause == "deactivation":
        deactivate_user(oskar, by=factories.admin())
    else:
        set_global_permissions(oskar, permissions=[], by=factories.admin())
    assert accept(link.url).status_code == 404


def test_role_needs_the_current_permission_of_the_inviter(link, oskar):
    end_membership(oskar.memberships.get(), by=factories.admin())
    assert "can no longer assign the role" in text_of(accept(link.url))
    assert get_roles() == []


def test_copied_link_does_not_collect_the_role_from_another_inviter(link):
    accept(create_invitation(email=ADA, by=factories.admin()).url)
    assert get_roles() == []


def test_role_is_reviewed_if_the_project_was_protected_meanwhile(link, oskar, cached_payments):
    protect_production(cached_payments, by=oskar)
    assert "is waiting for review" in text_of(accept(link.url))
    change = ConfigChange.objects.get()
    assert (change.proposed_by, get_roles()) == (oskar, [])
    approve_config_change(change, by=factories.person("priya"))
    assert get_roles() == ["developer"]


def test_required_second_factor_comes_next(link, settings):
    settings.MFA_REQUIRED = True
    assert accept(link.url).request["PATH_INFO"] == "/accounts/security/"


def test_single_sign_on_accepts_only_for_the_invited_address(link, idp, fields, request, settings):
    fields["create_accounts"] = False
    request.getfixturevalue("provider")
    settings.PASSWORD_SIGN_IN, client = "break-glass", Client()
    assert accept(link.url, client).status_code == 403
    for claims in ({"email": "eve@example.com"}, {"email_verified": False}):
        assert f"The invitation is for {ADA}" in text_of(sign_in(client, idp, **claims))
        client.get(link.url)
    sign_in(client, idp)
    assert (current_username(client), get_roles()) == ("ada", ["developer"])
    assert not find_accounts(AUTHOR)[AUTHOR[0]].has_usable_password()


@pytest.mark.django_db(transaction=True)
def test_concurrent_acceptance_creates_one_account():
    digest = hash_token(
        create_invitation(email=ADA, send_email=False, by=factories.admin()).url.partition("=")[2]
    )
    barrier = Barrier(3)

    def run(username):
        barrier.wait()
        try:
            return bool(accept_invitation(digest, username=username, password=None))
        except DomainError:
            return False
        finally:
            connection.close()

    with ThreadPoolExecutor(3) as pool:
        assert sorted(pool.map(run, "abc")) == [False, False, True]


def test_sign_in_page_explains_the_first_account(db, client):
    assert "create_admin" in text_of(client.get("/accounts/login/"))
    factories.admin()
    assert "create_admin" not in text_of(client.get("/accounts/login/"))
