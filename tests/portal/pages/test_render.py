"""Project pages render for members and return 404 for non-members."""

import pytest
from django.urls import reverse

from tests import factories
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def pages(world):
    """Return the URLs of the project's pages."""
    done = world.deployed(world.request(world.release(world.version(), world.version("worker"))))
    world.reject(world.request())
    waiting = world.request(done.release, world.production)
    version = done.release.items.first().artifact_version
    world.evidence(version, b"<testsuite/>")
    slug = world.project.slug
    return [
        reverse("portal:project", args=[slug]),
        reverse("portal:change-request", args=[waiting.number]),
        reverse("portal:change-request", args=[done.number]),
        reverse("portal:live", args=[waiting.number]),
        reverse("releases:change-requests", args=[slug]),
        reverse("releases:releases", args=[slug]),
        reverse("releases:release", args=[slug, done.release.version]),
        reverse("releases:artifacts", args=[slug]),
        reverse("releases:artifact-version", args=[version.pk]),
        reverse("deployments:environment", args=[slug, "staging"]),
        reverse("deployments:environment", args=[slug, "production"]),
    ]


GLOBAL_ROUTES = ["portal:inbox", "portal:search", "catalog:projects", "portal:changes"]


@pytest.mark.parametrize("username", ["vera", "tom", "sofia", "priya", "oskar", "audrey"])
def test_project_pages_render_for_every_role(username, pages, as_):
    client = as_(username)
    for url in pages:
        assert client.get(url).status_code in {200, 286}, url


def test_project_pages_return_404_for_a_non_member(pages, as_):
    client = as_("olga")
    for url in pages:
        assert client.get(url).status_code == 404, url


def test_anonymous_user_is_redirected_to_sign_in_with_next_url(pages, client):
    for url in [*pages, *map(reverse, GLOBAL_ROUTES)]:
        response = client.get(url)
        assert response.status_code == 302, url
        assert response["Location"].startswith("/accounts/login/?next="), url


@pytest.mark.parametrize("route", GLOBAL_ROUTES)
@pytest.mark.parametrize("username", ["olga", "tom"])
def test_global_pages_render_for_every_user(route, username, world, as_):
    world.request()
    response = as_(username).get(reverse(route))
    assert response.status_code == 200
    assert ("2026." in response.content.decode()) == (
        username == "tom" and route not in {"portal:search", "catalog:projects"}
    )


@pytest.mark.parametrize("url", ["/change-requests/CR-1{0}/", "/change-requests/cr-1{0}/"])
def test_unknown_change_request_returns_404(url, world, as_):
    assert as_("tom").get(url.format("9" * 17)).status_code == 404


def test_change_request_url_works_without_the_prefix(world, as_):
    number = world.request().number
    client = as_("vera")
    assert client.get(f"/change-requests/{number}/").status_code == 200
    assert client.get(f"/change-requests/CR-{number}/").status_code == 200


def test_raw_evidence_is_served_as_an_attachment(world, as_):
    evidence = world.evidence(world.version())
    response = as_("vera").get(reverse("releases:evidence-raw", args=[evidence.pk]))
    assert response["Content-Disposition"].startswith("attachment")
    assert response["Content-Type"] == "application/octet-stream"
    assert b"".join(response.streaming_content).startswith(b"<testsuite")
    assert as_("olga").get(reverse("releases:evidence-raw", args=[evidence.pk])).status_code == 404


def test_superuser_without_projects_is_prompted_to_create_one(db, client):
    client.force_login(factories.admin())
    assert "Create your first project" in client.get("/").content.decode()
