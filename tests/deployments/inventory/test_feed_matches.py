"""Matches of the advisory feeds in the inventory and on the dashboard."""

import csv
import io
from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from deployments.advisories.actions import configure_feeds
from deployments.inventory.table import INVENTORY
from tests import factories
from tests.deployments.advisories.mirror import record
from tests.deployments.inventory.feeds import (
    ADVISORY_URL,
    FIXED_LOG4J,
    advisory,
    publish,
    run_workers,
    ship,
)
from tests.deployments.inventory.reports import (
    LOG4J,
    LOG4SHELL,
    LOG4SHELL_GHSA,
    artifacts,
    codes,
    deploy,
    grype,
    sbom,
    trivy,
    upload,
    vex,
)
from tests.portal.pages.sample_project import World
from tests.portal.pages.test_dashboard import get_grid


def get_totals(world):
    totals = get_grid(world.vera)["totals"]
    return totals["critical_vulnerabilities"], totals["unscanned_environments"]


def test_match_is_shown_without_a_scan(world, mirror, find, client):
    deploy(world, sbom(LOG4J))
    deploy(world, sbom(FIXED_LOG4J), artifact="fixed")
    mirror.set_exploited(LOG4SHELL)

    assert publish(mirror, advisory()) == []

    for query in (
        {"vulnerability": LOG4SHELL},
        {"vulnerability": LOG4SHELL_GHSA},
        {"package": LOG4J},
    ):
        answer = find(**query)
        [found] = answer["results"][0]["packages"][0]["vulnerabilities"]
        assert (found["id"], found["fixed_in"], found["advisory_url"]) == (
            LOG4SHELL,
            "2.15.0",
            ADVISORY_URL,
        )
        assert (found["known_exploited"], found["in_scan"]) == (True, False)
        assert (answer["unknown"], artifacts(answer["not_found"])) == ([], ["fixed"])
    page = client.get("/inventory/", {"vulnerability": LOG4SHELL}).text
    assert all(text in page for text in (ADVISORY_URL, "fix: 2.15.0", "Known exploited"))
    export = client.get("/inventory/export.csv", {"vulnerability": LOG4SHELL}).getvalue()
    row = next(csv.DictReader(io.StringIO(export.decode())))
    assert (row["known_exploited"], row["advisories"]) == (LOG4SHELL, ADVISORY_URL)
    overview = client.get("/inventory/").context["overview"]
    assert (overview.fully_matched, len(overview.unknown)) == (2, 0)
    assert "Found in 1 environment" in client.get("/search/", {"q": LOG4SHELL_GHSA}).text
    assert LOG4SHELL in client.get("/projects/payments/environments/staging/").text
    assert get_totals(world) == (1, 0)


@pytest.mark.parametrize(
    ("scan", "aliases"),
    [
        (trivy(LOG4SHELL), [LOG4SHELL]),
        (grype(LOG4SHELL_GHSA), [LOG4SHELL]),
        (grype(LOG4SHELL_GHSA, LOG4SHELL), []),
    ],
)
def test_scan_and_match_are_one_row(world, mirror, find, client, scan, aliases):
    deploy(world, sbom(LOG4J), scan)
    publish(mirror, advisory(aliases=aliases))

    [package] = find(vulnerability=LOG4SHELL)["results"][0]["packages"]
    [found] = package["vulnerabilities"]
    assert (found["id"], found["in_scan"], found["advisory"]) == (LOG4SHELL, True, LOG4SHELL_GHSA)
    overview = client.get("/inventory/").context["overview"]
    assert [row.name for row in overview.vulnerabilities] == [LOG4SHELL]


def test_search_accepts_every_alias(world, mirror, find):
    aliases = ["BIT-log4j-2021-44228", "CGA-c2jp-5v3q-jfh8", "ALSA-2021:1234", "USN-5192-1"]
    deploy(world, sbom(LOG4J))
    publish(mirror, advisory(aliases=aliases))

    assert [find(vulnerability=alias)["count"] for alias in aliases] == [1] * 4


def test_vex_for_one_cve_of_a_bundle_leaves_the_other(world, mirror, find):
    version = ship(world, sbom(LOG4J), grype(LOG4SHELL_GHSA, LOG4SHELL, "CVE-2021-45046"))
    upload(version, vex(version))

    [finding] = publish(mirror, advisory(aliases=[LOG4SHELL, "CVE-2021-45046"]))

    assert finding.facts["vulnerability"] == "CVE-2021-45046"
    assert find(vulnerability=LOG4SHELL)["results"][0]["suppressed"]
    assert not find(vulnerability="CVE-2021-45046")["results"][0]["suppressed"]


def test_uncovered_artifacts_and_ids_are_unknown(world, mirror, find):
    deploy(world, sbom(FIXED_LOG4J), artifact="fixed")
    deploy(world, trivy(), artifact="scanned")
    deploy(world, sbom("pkg:conan/zlib@1.3"), artifact="native")
    deploy(world, sbom("pkg:golang/example.com/lib@(devel)"), artifact="devel")
    publish(mirror, advisory(), record("GO-2024-1", "Go", "example.com/lib", fixed="1.2.0"))
    deploy(world, sbom(FIXED_LOG4J), artifact="new")

    gaps = {"scanned": ["no_sbom"], "native": ["unsupported_ecosystem"], "new": ["feed_pending"]}
    assert codes(find(vulnerability=LOG4SHELL)) == gaps
    answer = find(vulnerability="GO-2024-1")
    assert (answer["results"], codes(answer)) == ([], gaps | {"devel": ["uncertain_version"]})
    answer = find(vulnerability=f"{LOG4SHELL}, CVE-2030-1")
    assert (answer["not_found"], codes(answer)["fixed"]) == ([], ["no_advisory"])


@pytest.mark.parametrize("cause", ["age", "failure"])
def test_stale_feed_keeps_matches_and_clears_nothing(
    world, mirror, find, client, monkeypatch, cause
):
    deploy(world, sbom(LOG4J))
    deploy(world, sbom(FIXED_LOG4J), trivy(), artifact="fixed")
    publish(mirror, advisory())
    if cause == "age":
        later = timezone.now() + timedelta(days=3)
        monkeypatch.setattr(timezone, "now", lambda: later)
        client.force_login(world.sofia)
    else:
        mirror.responses["/Maven/all.zip"] = b""
        mirror.sync()

    answer = find(vulnerability=LOG4SHELL)
    assert (artifacts(answer["results"]), codes(answer)) == (
        ["payments-api"],
        {"fixed": ["feed_stale"]},
    )
    assert get_totals(world) == (1, 1)


def test_turning_the_feeds_off_restores_the_earlier_answers(world, mirror, find):
    def read():
        return find(vulnerability=LOG4SHELL), find(package="log4j"), get_grid(world.vera)["totals"]

    ship(world, sbom(LOG4J))
    before = read()
    publish(mirror, advisory())
    configure_feeds(
        enabled=False, osv_url=mirror.osv_url, kev_url=mirror.kev_url, by=factories.admin()
    )

    assert "turned off" in run_workers()[0].comment
    assert read() == before


def test_query_counts_are_constant(world, mirror, client):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            INVENTORY.derive(list(INVENTORY.get_keys()))
            for query in ("", f"vulnerability={LOG4SHELL}", "package=log4j"):
                client.get(f"/inventory/?{query}")
            for path in ("/dashboard/", f"/findings/{finding.pk}/", "/api/v1/findings/"):
                client.get(path)
        return len(queries)

    client.force_login(world.sofia)
    ship(world, sbom(LOG4J))
    [finding] = publish(mirror, advisory())
    count_queries()
    before = count_queries()
    for team in (world, World.make("lending")):
        ship(team, sbom(LOG4J), trivy(LOG4SHELL), artifact="worker")
    publish(mirror, *(advisory(f"OSV-2024-{number}", aliases=[]) for number in range(3)))

    assert count_queries() == before
