"""/help/ serves the manual's images, and no other files, to signed-in users."""

import re

import pytest

from catalog.models import User
from devkit.docs.pages import DOCS_DIR
from portal.help.manual import load_pages

IMAGE = "/help/images/change-request.png"


@pytest.fixture
def reader(client, cached_payments):
    client.force_login(User.objects.get(username="tom"))
    return client


def test_images_in_the_manual_are_served(reader):
    html = "".join(page.html for page in load_pages().values())
    urls = set(re.findall(r'<img src="([^"]+)" alt="[^"]+"', html))
    assert urls == {f"/help/images/{file.name}" for file in (DOCS_DIR / "images").iterdir()}
    for url in urls:
        response = reader.get(url)
        assert response.content == (DOCS_DIR / url.removeprefix("/help/")).read_bytes()
        assert response["Content-Type"] == "image/png"
        assert response["X-Content-Type-Options"] == "nosniff"
        assert "img-src 'self'" in response["Content-Security-Policy"]


@pytest.mark.django_db
def test_images_require_sign_in(client):
    response = client.get(IMAGE)
    assert (response.status_code, response["Location"]) == (302, f"/accounts/login/?next={IMAGE}")


@pytest.mark.parametrize(
    "path",
    ["missing.png", "../openapi.json", "../images/change-request.png", "%2e%2e%2fREADME.md"],
)
def test_other_paths_are_not_served(reader, path):
    assert reader.get(f"/help/images/{path}", follow=True).status_code == 404
