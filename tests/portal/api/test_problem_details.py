import logging

import pytest
from django.test import override_settings

from catalog.errors import DomainError, InvalidInput, Unavailable
from catalog.protection.errors import ApprovalRequired
from portal.api.errors import STATUS_BY_ERROR, get_error_status
from portal.api.problems import iter_error_classes, list_error_codes

ME = "/api/v1/me/"
PROBLEM = "application/problem+json"


def test_every_domain_error_of_every_app_has_a_status():
    import deployments.errors  # noqa: F401, PLC0415 -- for its classes
    import releases.errors  # noqa: F401, PLC0415 -- for its classes

    assert get_error_status(ApprovalRequired) == 202
    errors = set(iter_error_classes()) - {ApprovalRequired}
    assert len(errors) > 15
    for error in errors:
        is_server_error = issubclass(error, Unavailable)
        assert get_error_status(error) in (
            range(500, 600) if is_server_error else range(400, 500)
        ), error


def test_unmapped_error_raises_lookup_error():
    class Forgotten(DomainError):
        """An error with no entry in the status table."""

    with pytest.raises(LookupError, match="Forgotten"):
        get_error_status(Forgotten)
    Forgotten.__bases__ = (InvalidInput,)  # otherwise the test above would find it
    assert get_error_status(Forgotten) == STATUS_BY_ERROR[InvalidInput]


def test_every_code_is_on_the_reference_page(anonymous_client):
    page = anonymous_client.get("/api/v1/docs/").content.decode()
    for code, _, meaning in list_error_codes():
        assert f'id="problem-{code}"' in page
        assert meaning, code


@pytest.mark.parametrize(
    "path", ["/api/v1/nowhere/", "/api/", "/api/v1/projects/%00/", "/api/v2/me/"]
)
def test_unknown_path_returns_problem_document(api, path):
    response = api.get(path)
    assert response.status_code == 404
    assert response["Content-Type"] == PROBLEM
    assert response.json()["code"] == "not_found"
    assert response.json()["type"].endswith("/api/v1/docs/#problem-not_found")


def test_post_without_trailing_slash_is_not_redirected(api):
    response = api.post("/api/v1/projects", {})
    assert response.status_code == 404
    assert "end with a slash" in response.json()["detail"]
    assert api.get("/api/v1/projects").status_code == 301


def test_unsupported_method_returns_405(api):
    response = api.delete(ME)
    assert (response.status_code, response.json()["code"]) == (405, "method_not_allowed")
    assert response["Allow"]


def test_unsupported_content_type_returns_415(api):
    response = api.generic("POST", "/api/v1/projects/", b"<a/>", content_type="application/xml")
    assert (response.status_code, response.json()["code"]) == (415, "unsupported_media_type")


def test_an_unknown_host_is_a_problem_document(api):
    response = api.get(ME, headers={"Host": "evil.example.com"})
    assert (response.status_code, response["Content-Type"]) == (400, PROBLEM)


def test_session_without_csrf_token_is_denied(plain_user):
    from rest_framework.test import APIClient  # noqa: PLC0415 -- only here

    client = APIClient(enforce_csrf_checks=True)
    client.force_login(plain_user)
    response = client.post("/api/v1/projects/", {})
    assert (response.status_code, response["Content-Type"]) == (403, PROBLEM)
    assert "CSRF" in response.json()["detail"]


def test_internal_error_is_logged_but_not_exposed(api, monkeypatch, caplog):
    def broken(*_):
        raise RuntimeError("the secret is 42")

    monkeypatch.setattr("portal.api.me.MeView.get", broken)
    with caplog.at_level(logging.ERROR):
        response = api.get(ME)
    assert (response.status_code, response["Content-Type"]) == (500, PROBLEM)
    assert "42" not in response.content.decode()
    assert response.json()["code"] == "internal_error"
    assert "the secret is 42" in caplog.text


@override_settings(REST_FRAMEWORK={})
def test_pages_outside_the_api_keep_their_own_errors(anonymous_client):
    assert anonymous_client.get("/no-such-page/")["Content-Type"].startswith("text/html")
