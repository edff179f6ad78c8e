"""Behavior shared by all administration and audit pages."""

import pytest
from django.urls import reverse

from audit.models import Event

pytestmark = pytest.mark.core

PAGES = [
    ("catalog:people", []),
    ("catalog:person", ["tom"]),
    ("catalog:edit-person", ["tom"]),
    ("catalog:set-password", ["tom"]),
    ("catalog:new-person", []),
    ("catalog:teams", []),
    ("catalog:team", ["platform"]),
    ("catalog:new-team", []),
    ("catalog:roles", []),
    ("catalog:role", ["developer"]),
    ("catalog:role", ["on-call"]),
    ("catalog:new-role", []),
    ("catalog:edit-role", ["on-call"]),
    ("catalog:project-members", ["payments"]),
    ("catalog:project-reach", ["payments"]),
    ("catalog:project-service-accounts", ["payments"]),
    ("catalog:new-service-account", ["payments"]),
    ("catalog:service-accounts", []),
    ("catalog:service-account", ["payments-ci"]),
    ("catalog:my-tokens", []),
    ("catalog:deactivate-person", ["tom"]),
    ("catalog:deactivate-service-account", ["payments-ci"]),
    ("releases:policies", []),
    ("releases:policy", ["standard"]),
    ("releases:policy-version", ["standard", 1]),
    ("releases:new-policy", []),
    ("releases:edit-policy", ["standard"]),
    ("releases:edit-policy", ["empty"]),
    ("releases:policy", ["empty"]),
    ("catalog:privacy", []),
    ("catalog:set-retention", ["addresses"]),
    ("catalog:erase-person", ["tom"]),
    ("audit:events", []),
    ("audit:stream", ["policy/1"]),
]


def get_page_urls():
    """Yield the URL of every page."""
    stream = Event.objects.filter(stream__startswith="policy/").first().stream
    for name, args in PAGES:
        yield reverse(name, args=[stream] if name == "audit:stream" else args)


def test_the_administrator_sees_every_page(sample_objects, browse):
    client = browse("admin")
    responses = {url: client.get(url) for url in get_page_urls()}
    assert dict.fromkeys(responses, 200) == {
        url: response.status_code for url, response in responses.items()
    }
    assert all(b"gh-bar" in response.content for response in responses.values())


def test_anonymous_user_is_redirected_to_sign_in(sample_objects, client):
    sign_in = reverse("account_login")
    for url in get_page_urls():
        response = client.get(url)
        assert (response.status_code, response.url) == (302, f"{sign_in}?next={url}")
