"""Quarantines are shown wherever the content is deployed or could be requested."""

import html

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from catalog.models import Bar
from releases.actions.add_quarantine import add_quarantine
from tests.support.cached_fixtures import cached_fixture

REASON = "It charges cards twice."


def page_text(response):
    return " ".join(html.unescape(response.content.decode()).split())


@cached_fixture
def running(world):
    """A release that is deployed to staging."""
    return world.deployed().release


@cached_fixture
def quarantine(world, running):
    return add_quarantine(running, reason=REASON, by=world.sofia)


def test_quarantine_is_shown_wherever_the_content_is_deployed(world, running, quarantine, as_):
    client, slug = as_("tom"), world.project.slug
    pages = {
        "inbox": "/",
        "project": reverse("portal:project", args=[slug]),
        "environment": reverse("deployments:environment", args=[slug, "staging"]),
        "release": reverse("releases:release", args=[slug, running.version]),
        "bar": reverse("portal:bar", args=[quarantine.pk]),
    }
    assert {
        name for name, page in pages.items() if REASON not in page_text(client.get(page))
    } == set()
    assert "Running quarantined content" in page_text(client.get("/projects/"))
    assert "Payments, staging" in page_text(client.get(pages["bar"]))
    elsewhere = client.get(reverse("deployments:environment", args=[slug, "production"]))
    assert REASON not in page_text(elsewhere)
    assert REASON not in page_text(as_("olga").get("/"))


def test_quarantined_release_is_not_offered_for_deployment_or_rollback(world, running, as_):
    world.deployed()
    client, slug = as_("priya"), world.project.slug
    staging = reverse("deployments:environment", args=[slug, "staging"])
    release = reverse("releases:release", args=[slug, running.version])
    assert "?rollback=CR-" in page_text(client.get(staging))
    add_quarantine(running, reason=REASON, by=world.sofia)
    assert "?rollback=CR-" not in page_text(client.get(staging))
    assert "New change request" not in page_text(client.get(release))


def test_release_quarantine_can_be_added_and_removed(world, running, as_):
    client, slug = as_("sofia"), world.project.slug
    url = reverse("releases:bar-release", args=[slug, running.version])
    assert "Apply to all projects" not in page_text(client.get(url))
    assert client.post(url, {"reason": ""}).status_code == 422
    response = client.post(url, {"reason": REASON}, follow=True)
    quarantine = Bar.objects.get()
    assert response.redirect_chain[-1][0] == reverse("portal:bar", args=[quarantine.pk])
    assert "Quarantined" in page_text(client.get(reverse("releases:releases", args=[slug])))
    assert quarantine.label in page_text(client.get(reverse("portal:bars")))
    client.post(
        reverse("portal:lift-bar", args=[quarantine.pk]), {"reason": "Another service did."}
    )
    quarantine.refresh_from_db()
    assert quarantine.why_lifted == "Another service did."


def test_artifact_version_can_be_quarantined(world, running, as_):
    client, version = as_("sofia"), running.artifact_versions.get()
    client.post(reverse("releases:bar-version", args=[version.pk]), {"reason": REASON})
    assert Bar.objects.get().digest == version.digest
    assert REASON in page_text(client.get(reverse("releases:artifact-version", args=[version.pk])))
    assert "Quarantined" in page_text(
        client.get(reverse("releases:artifacts", args=[world.project.slug]))
    )


def test_managing_quarantines_requires_permission(world, running, quarantine, as_):
    client, slug = as_("tom"), world.project.slug
    version = running.artifact_versions.get()
    for url in (
        reverse("releases:bar-release", args=[slug, running.version]),
        reverse("releases:bar-version", args=[version.pk]),
        reverse("portal:lift-bar", args=[quarantine.pk]),
    ):
        assert client.post(url, {"reason": "no"}).status_code == 403, url
    assert "Remove quarantine" not in page_text(
        client.get(reverse("portal:bar", args=[quarantine.pk]))
    )
    quarantine.refresh_from_db()
    assert quarantine.lifted_at is None
    assert as_("olga").get(reverse("portal:bar", args=[quarantine.pk])).status_code == 404


@pytest.mark.slow
def test_query_count_is_independent_of_the_number_of_quarantines(world, running, quarantine, as_):
    client, slug = as_("priya"), world.project.slug
    pages = [
        *("/", "/projects/", "/bars/", reverse("portal:bar", args=[quarantine.pk])),
        reverse("portal:project", args=[slug]),
        reverse("deployments:environment", args=[slug, "staging"]),
        reverse("releases:releases", args=[slug]),
    ]
    counts = []
    for _ in range(2):
        for url in pages:
            client.get(url)
        with CaptureQueriesContext(connection) as queries:
            for url in pages:
                assert client.get(url).status_code == 200, url
        counts.append(len(queries))
        for _ in range(3):
            add_quarantine(world.deployed().release, reason=REASON, by=world.sofia)
    assert counts[0] == counts[1]


def test_manual_deployer_is_warned_about_a_new_quarantine(world, as_):
    request = world.request()
    world.start_deployment(request)
    add_quarantine(request.release, reason=REASON, by=world.sofia)
    page = reverse("portal:change-request", args=[request.number])
    assert "Do not deploy this release." in page_text(as_("omar").get(page))
    assert REASON in page_text(as_("omar").get(page))


def test_deployed_request_shows_the_quarantine_instead_of_promotion(world, as_):
    request = world.deployed()
    add_quarantine(request.release, reason=REASON, by=world.sofia)
    text = page_text(as_("omar").get(reverse("portal:change-request", args=[request.number])))
    assert "Quarantined content is deployed in staging" in text
    assert "Promote to" not in text
