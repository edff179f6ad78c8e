"""The allauth account pages and the error pages."""

import pytest
from allauth.account.models import EmailAddress
from django.core.exceptions import PermissionDenied
from django.template.loader import render_to_string
from django.test import override_settings
from django.urls import path

from catalog.models import User
from portal import urls as portal_urls
from tests import factories

PASSWORD = "a long walk over the moor"


def _deny(request):
    raise PermissionDenied("Only operators may lock an environment.")


urlpatterns = [*portal_urls.urlpatterns, path("refused/", _deny)]


@pytest.fixture
def ada(db):
    return User.objects.create_user("ada", "ada@example.org", PASSWORD, full_name="Ada Nwosu")


def assert_card_layout(response):
    return assert_layout(response, "gh-entrance-card")


def assert_layout(response, marker):
    text = response.content.decode()
    assert marker in text
    assert text.count("<h1>") == 1
    assert "<script>" not in text
    assert "style=" not in text
    return text


@pytest.mark.django_db
@pytest.mark.parametrize("page", ["login/", "signup/", "inactive/"])
def test_anonymous_account_pages_use_the_card_layout(client, page):
    response = client.get(f"/accounts/{page}")
    assert response.status_code == 200
    assert_card_layout(response)


def test_user_can_sign_in_and_out(client, ada):
    failed = client.post("/accounts/login/", {"login": "ada", "password": "wrong"})
    assert 'role="alert"' in assert_card_layout(failed)
    succeeded = client.post(
        "/accounts/login/", {"login": "ada", "password": PASSWORD, "next": "/projects/"}
    )
    assert succeeded.status_code == 302
    assert succeeded["Location"] == "/projects/"
    assert "Sign out?" in assert_card_layout(client.get("/accounts/logout/"))
    assert client.post("/accounts/logout/").status_code == 302
    assert "_auth_user_id" not in client.session


@pytest.mark.parametrize(
    ("page", "marker"), [("logout/", "gh-entrance-card"), ("password/change/", "Personal settings")]
)
def test_authenticated_account_pages_use_their_layout(client, ada, page, marker):
    client.post("/accounts/login/", {"login": "ada", "password": PASSWORD})
    assert assert_layout(client.get(f"/accounts/{page}"), marker)


def test_short_password_shows_a_field_error(client, ada):
    client.post("/accounts/login/", {"login": "ada", "password": PASSWORD})
    data = {"oldpassword": PASSWORD, "password1": "short", "password2": "short"}
    text = assert_layout(client.post("/accounts/password/change/", data), "Personal settings")
    assert 'id="id_password1_error"' in text or 'id="id_password2_error"' in text


def test_sign_up_is_disabled(client, db):
    data = {
        "username": "eve",
        "email": "eve@example.org",
        "password1": PASSWORD,
        "password2": PASSWORD,
    }
    response = client.post("/accounts/signup/", data)
    assert "Sign-up is disabled" in response.content.decode()
    assert not User.objects.filter(username="eve").exists()


def test_user_cannot_change_their_email_address(client, ada):
    client.post("/accounts/login/", {"login": "ada", "password": PASSWORD})
    client.post("/accounts/email/", {"action_add": "", "email": "another@example.org"})
    for page in ("email/", "confirm-email/", "password/set/"):
        assert client.get(f"/accounts/{page}").status_code == 404
    ada.refresh_from_db()
    assert ada.email == "ada@example.org"
    assert not EmailAddress.objects.exists()


def test_repeated_sign_in_failures_show_the_rate_limit_page(client, db):
    responses = [
        client.post("/accounts/login/", {"login": f"nobody-{number}", "password": "x"})
        for number in range(31)
    ]
    assert responses[-1].status_code == 429
    assert "Too many requests" in assert_card_layout(responses[-1])


def test_unknown_url_shows_the_404_page(client, db):
    response = client.get("/no/such/page/")
    assert response.status_code == 404
    assert_card_layout(response)
    client.force_login(factories.person("tom"))
    assert "<h1>Page not found</h1>" in client.get("/no/such/page/").text


@override_settings(ROOT_URLCONF=__name__)
def test_permission_denied_page_shows_the_exception_message(client, db):
    response = client.get("/refused/")
    assert response.status_code == 403
    assert "Only operators may lock an environment." in assert_card_layout(response)


def test_server_error_page_renders_without_a_context(db):
    assert "Internal server error" in render_to_string("500.html")


@pytest.mark.parametrize("page", ["400.html", "403_csrf.html", "413.html", "429.html"])
def test_other_error_pages_render_without_a_context(page):
    assert "gh-entrance-card" in render_to_string(page)
