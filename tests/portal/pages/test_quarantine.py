"""What is barred says so on every page where somebody could use it, or where it runs."""

import html

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from catalog.models import Bar
from releases.actions.add_quarantine import add_quarantine

WHY = "It charges cards twice."


def said(answer):
    return " ".join(html.unescape(answer.content.decode()).split())


@pytest.fixture
def running(world):
    """A release that runs on staging."""
    return world.deployed().release


@pytest.fixture
def barred(world, running):
    return add_quarantine(running, reason=WHY, by=world.sofia)


def test_every_place_where_it_runs_shows_it(world, running, barred, as_):
    client, slug = as_("tom"), world.project.slug
    pages = {
        "inbox": "/",
        "project": reverse("portal:project", args=[slug]),
        "environment": reverse("deployments:environment", args=[slug, "staging"]),
        "release": reverse("releases:release", args=[slug, running.version]),
        "bar": reverse("portal:bar", args=[barred.pk]),
    }
    assert {name for name, page in pages.items() if WHY not in said(client.get(page))} == set()
    assert "runs what is barred" in said(client.get("/projects/"))
    assert "Payments, staging" in said(client.get(pages["bar"]))
    elsewhere = client.get(reverse("deployments:environment", args=[slug, "production"]))
    assert WHY not in said(elsewhere)
    assert WHY not in said(as_("olga").get("/"))


def test_nobody_is_offered_the_way_to_what_is_barred(world, running, as_):
    world.deployed()
    client, slug = as_("priya"), world.project.slug
    staging = reverse("deployments:environment", args=[slug, "staging"])
    release = reverse("releases:release", args=[slug, running.version])
    assert "kind=rollback" in said(client.get(staging))
    add_quarantine(running, reason=WHY, by=world.sofia)
    assert "kind=rollback" not in said(client.get(staging))
    assert "Ask for a change" not in said(client.get(release))


def test_a_release_is_barred_and_the_bar_lifted_on_pages(world, running, as_):
    client, slug = as_("sofia"), world.project.slug
    address = reverse("releases:bar-release", args=[slug, running.version])
    assert "In every project" not in said(client.get(address))
    assert client.post(address, {"reason": ""}).status_code == 422
    answer = client.post(address, {"reason": WHY}, follow=True)
    made = Bar.objects.get()
    assert answer.redirect_chain[-1][0] == reverse("portal:bar", args=[made.pk])
    assert "Barred" in said(client.get(reverse("releases:releases", args=[slug])))
    assert made.label in said(client.get(reverse("portal:bars")))
    client.post(reverse("portal:lift-bar", args=[made.pk]), {"reason": "Another service did."})
    made.refresh_from_db()
    assert made.why_lifted == "Another service did."


def test_a_version_is_barred_on_its_page(world, running, as_):
    client, version = as_("sofia"), running.artifact_versions.get()
    client.post(reverse("releases:bar-version", args=[version.pk]), {"reason": WHY})
    assert Bar.objects.get().digest == version.digest
    assert WHY in said(client.get(reverse("releases:artifact-version", args=[version.pk])))
    assert "Barred" in said(client.get(reverse("releases:artifacts", args=[world.project.slug])))


def test_whoever_may_not_bar_gets_no_form_and_changes_nothing(world, running, barred, as_):
    client, slug = as_("tom"), world.project.slug
    version = running.artifact_versions.get()
    for address in (
        reverse("releases:bar-release", args=[slug, running.version]),
        reverse("releases:bar-version", args=[version.pk]),
        reverse("portal:lift-bar", args=[barred.pk]),
    ):
        assert client.post(address, {"reason": "no"}).status_code == 403, address
    assert "Lift the bar" not in said(client.get(reverse("portal:bar", args=[barred.pk])))
    barred.refresh_from_db()
    assert barred.lifted_at is None
    assert as_("olga").get(reverse("portal:bar", args=[barred.pk])).status_code == 404


@pytest.mark.slow
def test_the_pages_take_the_same_few_queries_however_much_is_barred(world, running, barred, as_):
    client, slug = as_("priya"), world.project.slug
    pages = [
        *("/", "/projects/", "/bars/", reverse("portal:bar", args=[barred.pk])),
        reverse("portal:project", args=[slug]),
        reverse("deployments:environment", args=[slug, "staging"]),
        reverse("releases:releases", args=[slug]),
    ]
    counts = []
    for _ in range(2):
        for address in pages:
            client.get(address)
        with CaptureQueriesContext(connection) as queries:
            for address in pages:
                assert client.get(address).status_code == 200, address
        counts.append(len(queries))
        for _ in range(3):
            add_quarantine(world.deployed().release, reason=WHY, by=world.sofia)
    assert counts[0] == counts[1]


def test_who_carries_out_by_hand_what_was_barred_since_is_told_not_to(world, as_):
    request = world.request()
    world.begun(request)
    add_quarantine(request.release, reason=WHY, by=world.sofia)
    page = reverse("portal:change-request", args=[request.number])
    assert "Do not carry it out." in said(as_("omar").get(page))
    assert WHY in said(as_("omar").get(page))


def test_the_request_that_put_it_there_leads_to_the_way_back(world, as_):
    request = world.deployed()
    add_quarantine(request.release, reason=WHY, by=world.sofia)
    answer = said(as_("omar").get(reverse("portal:change-request", args=[request.number])))
    assert "was barred since" in answer
    assert "Promote to" not in answer
