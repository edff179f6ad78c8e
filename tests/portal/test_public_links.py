"""Links in responses start with PUBLIC_URL, whichever host a proxy passes on."""

import pytest

from tests import factories
from tests.support.api_clients import create_api_client


@pytest.mark.django_db
@pytest.mark.parametrize(
    ("public_url", "start"),
    [
        ("https://gatehouse.example.com/", "https://gatehouse.example.com"),
        ("http://localhost:8000", "http://testserver"),  # not configured
    ],
)
def test_next_page(settings, public_url, start):
    settings.PUBLIC_URL = public_url
    for slug in ("orders", "payments"):
        factories.project(slug)
    page = create_api_client(factories.admin()).get("/api/v1/projects/?page_size=1").json()
    assert page["next"].startswith(f"{start}/api/v1/projects/?")


def test_only_one_function_builds_links_from_a_request(settings):
    users = [
        path.name
        for app in settings.BASE_DIR.glob("*/apps.py")
        for path in app.parent.rglob("*.py")
        if "build_absolute_uri" in path.read_text()
    ]
    assert users == []
