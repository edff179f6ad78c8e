"""Page query counts do not grow with the amount of data."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

pytestmark = pytest.mark.integration

FEW, MANY = 2, 10
MAX_QUERIES = 8
_EXCLUDED = (
    "django_session",
    '"catalog_user" WHERE "catalog_user"."id" =',
    "SAVEPOINT",
)


def count_page_queries(client, url, left_out=_EXCLUDED) -> int:
    """Count a page's queries, by default excluding those for the session and current user."""
    client.get(url)  # warm the in-process caches
    with CaptureQueriesContext(connection) as queries:
        assert client.get(url).status_code in {200, 286}, url
    return sum(not any(word in query["sql"] for word in left_out) for query in queries)


def add_requests(world, number):
    for _ in range(number):
        world.deployed(world.request(world.release(world.version(), world.version("worker"))))
        world.request()
        world.reject(world.request())
        world.request(world.release(tested=False))


@pytest.mark.slow
def test_page_query_counts_are_constant(world, as_):
    done = world.deployed()
    slug, version = world.project.slug, done.release.items.get().artifact_version

    pages = {
        "inbox": "/",
        "live-inbox": "/inbox/?version=old",
        "dashboard": "/dashboard/?group=team",
        "models": "/models/",
        "projects": "/projects/",
        "changes": f"/change-requests/?project={slug}&person=me&tier=staging",
        "search": "/search/?q=2026",
        "calendar": "/calendar/",
        "project": reverse("portal:project", args=[slug]),
        "change-requests": reverse("releases:change-requests", args=[slug]),
        "releases": reverse("releases:releases", args=[slug]),
        "release": reverse("releases:release", args=[slug, done.release.version]),
        "artifacts": reverse("releases:artifacts", args=[slug]),
        "artifact-version": reverse("releases:artifact-version", args=[version.pk]),
        "environment": reverse("deployments:environment", args=[slug, "staging"]),
        "new-change-request": reverse("releases:new-change-request", args=[slug]),
        "new-release": reverse("releases:new-release", args=[slug]),
    }

    def measure(added):
        add_requests(world, added)
        return {
            (username, name): count_page_queries(as_(username), url)
            for username in ("priya", "tom")
            for name, url in pages.items()
            if (username, name) != ("tom", "new-release")
        }

    few, many = measure(FEW), measure(MANY)
    counts = {name: (few[name], many[name]) for name in few}
    assert {name: pair for name, pair in counts.items() if pair[0] != pair[1]} == {}
    assert {name: pair for name, pair in counts.items() if pair[1] > MAX_QUERIES} == {}


@pytest.mark.slow
def test_change_request_query_count_is_constant(world, as_):
    client = as_("tom")
    small = world.request(world.release())
    versions = [world.version(f"part-{number}") for number in range(8)]
    large = world.request(world.release(*versions))
    world.approve(large, "sofia")
    world.deployed()
    urls = [reverse("portal:change-request", args=[request.number]) for request in (small, large)]
    few, many = (count_page_queries(client, url) for url in urls)
    assert few == many
    assert many <= MAX_QUERIES


@pytest.mark.slow
def test_main_pages_use_at_most_eight_queries_including_session_and_user(world, as_):
    client = as_("priya")
    waiting, done = world.request(), world.deployed()
    urls = ["/", "/change-requests/", reverse("portal:project", args=[world.project.slug])]
    urls += [reverse("portal:change-request", args=[request.number]) for request in (waiting, done)]
    for url in urls:
        assert count_page_queries(client, url, left_out=()) <= MAX_QUERIES, url
