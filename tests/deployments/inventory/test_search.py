"""Where a vulnerability or package runs, through the API, the page and the export."""

import csv
import io
from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone
from django.utils.dateparse import parse_datetime

from audit.recording.record import record
from catalog.models import get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.models import Cluster, Deployment, DeploymentStep, Snapshot, Target, Watcher
from devkit.demo.reports import build_sarif
from models_registry.models import Finding
from releases.actions.waive import waive_gate
from releases.models import Evidence, Package, Vulnerability
from tests import factories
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
from tests.portal.pages.test_query_counts import count_page_queries


@pytest.mark.reasons("vulnerability")
def test_vulnerability_is_found_with_approvers_and_scan_time(world, find):
    version = deploy(world, trivy(LOG4SHELL))
    deploy(world, trivy("CVE-2020-1"), artifact="clean")
    deploy(world, sbom(LOG4J), artifact="unscanned")
    upload(world.version("never-deployed"), trivy(LOG4SHELL))

    answer = find(vulnerability=LOG4SHELL.lower())

    (row,) = answer["results"]
    assert (row["project"], row["environment"]) == ("payments", "staging")
    assert (row["artifact"], row["digest"]) == ("payments-api", version.digest)
    assert row["approved_by"] == ["Tom Becker", "Sofia Marino"]
    assert parse_datetime(row["since"]) == Deployment.objects.earliest("pk").finished_at
    assert (
        parse_datetime(row["scanned_at"]) == version.evidence.get(kind="vulnerabilities").added_at
    )
    assert (row["severity"], row["suppressed"], row["uncertain"]) == ("critical", False, [])
    assert codes(answer) == {"unscanned": ["no_scan"]}
    assert artifacts(answer["not_found"]) == ["clean"]
    assert find(vulnerability=LOG4SHELL, tier="production")["count"] == 0
    first = find(package="log4j", page_size=1)
    assert (first["count"], len(first["results"])) == (3, 1)
    assert find(package="log4j", page_size=1, page=3)["next"] is None
    assert "page=2" in first["next"]


def test_match_shows_the_age_of_the_sarif_report_that_lists_it(world, find, client):
    deploy(world, build_sarif(high=1), artifact="image-scanned")

    page = client.get("/inventory/?vulnerability=CVE-2023-4911").text

    row = page[page.index("gh-inventory-matches") :].partition("</table>")[0]
    assert "libc6" in row
    assert row.count("<time") == 2  # Since when it runs, and the age of the report.


def test_result_follows_deployments_and_reruns(world, find):
    old = deploy(world, trivy(LOG4SHELL))
    since = find(vulnerability=LOG4SHELL)["results"][0]["since"]
    relabeled = world.version(digest=old.digest)
    world.deployed(world.request(world.release(relabeled, world.version("worker"))))
    (row,) = find(vulnerability=LOG4SHELL)["results"]
    assert (row["version"], row["since"]) == (relabeled.version, since)

    new = deploy(world, trivy("CVE-2020-1"))
    assert find(vulnerability=LOG4SHELL)["results"] == []
    upload(new, trivy(LOG4SHELL))
    upload(new, grype("CVE-2020-2"))
    assert find(vulnerability="CVE-2020-1")["count"] == 0
    assert find(vulnerability=LOG4SHELL)["count"] == find(vulnerability="CVE-2020-2")["count"] == 1

    world.deployed(world.request(world.release(old)))
    (row,) = find(vulnerability=LOG4SHELL)["results"]
    assert parse_datetime(row["since"]) == Deployment.objects.latest("pk").finished_at


def test_aliases_link_scanners_but_not_the_cves_of_an_advisory(world, find):
    deploy(world, trivy(LOG4SHELL), artifact="by-cve")
    deploy(world, grype(LOG4SHELL_GHSA, LOG4SHELL), artifact="by-ghsa")
    deploy(world, grype("ELSA-1", "CVE-2020-1", LOG4SHELL), artifact="by-advisory")

    for identifier in (LOG4SHELL, LOG4SHELL_GHSA.upper(), "elsa-1"):
        assert find(vulnerability=identifier)["count"] == 3
    assert artifacts(find(vulnerability="CVE-2020-1")["results"]) == ["by-advisory"]


def test_hidden_project_contributes_no_rows_names_or_aliases(world, find):
    deploy(world, trivy(LOG4SHELL))
    hidden = factories.version(factories.project("hidden"))
    upload(hidden, grype("SECRET-1", LOG4SHELL))
    upload(hidden, sbom("pkg:npm/secret@1.0.0"))

    assert find(vulnerability=LOG4SHELL)["aliases"] == [LOG4SHELL]
    assert find(vulnerability="SECRET-1")["count"] == 0
    assert not Package.objects.visible_to(world.sofia).containing("secret")
    assert not Vulnerability.objects.visible_to(world.sofia).containing("secret-1")
    assert Package.objects.visible_to(factories.admin()).containing("SECRET")


def test_package_is_found_by_name_url_and_range(world, find):
    deploy(world, sbom(LOG4J, "pkg:pypi/zope.interface@6.0", "pkg:npm/qs@6.5.2"), artifact="old")
    deploy(world, sbom(LOG4J.replace("2.14.1", "2.17.1"), "pkg:npm/sqs@1.0.0"), artifact="new")
    deploy(world, sbom(LOG4J.replace("2.14.1", "unspecified")), artifact="odd")
    deploy(world, trivy("CVE-2020-1", purl="pkg:npm/other@1.0.0"), artifact="no-sbom")

    answer = find(package="Log4J", versions=">=2.0-beta9, <2.17.1")

    old, odd = sorted(answer["results"], key=lambda row: row["artifact"] == "odd")
    assert old["packages"][0]["name"] == "org.apache.logging.log4j:log4j-core"
    assert old["uncertain"] == []
    assert "(unspecified) cannot be compared" in odd["uncertain"][0]
    assert codes(answer) == {"no-sbom": ["no_sbom"]}
    expected = {
        LOG4J: ["odd", "old"],
        LOG4J.partition("@")[0]: ["new", "odd", "old"],
        "pkg:npm/log4j-core": [],
        '"log4j"': [],
        '"log4j-core"': ["new", "odd", "old"],
        "zope_interface": ["old"],
        "qs": ["old"],
        "other": ["no-sbom"],
    }
    assert {text: artifacts(find(package=text)["results"]) for text in expected} == expected


def test_suppressed_findings_are_listed_and_marked(world, find, client):
    version = deploy(world, trivy(LOG4SHELL, "CVE-2020-1"))
    statement = upload(version, vex(version))
    deploy(world, grype(LOG4SHELL, key="ignoredMatches"), artifact="ignored")

    rows = {row["artifact"]: row for row in find(vulnerability=LOG4SHELL)["results"]}

    assert [row["suppressed"] for row in rows.values()] == [True, True]
    assert rows["payments-api"]["vex"][0]["status"] == "not_affected"
    assert rows["ignored"]["packages"][0]["vulnerabilities"][0]["suppressed_by"] == "scanner"
    (other,) = find(vulnerability="CVE-2020-1")["results"]
    assert (other["suppressed"], other["vex"]) == (False, [])
    listed = client.get("/inventory/").context["overview"].vulnerabilities
    assert [(row.name, row.environments, row.suppressed) for row in listed] == [
        ("CVE-2020-1", 1, 0),
        (LOG4SHELL, 0, 1),
    ]
    assert "vulnerable code not in execute path" in client.get("/inventory/?package=log4j").text
    Evidence.objects.filter(pk=statement.pk).update(valid_until=timezone.now() - timedelta(days=1))
    assert sum(row["suppressed"] for row in find(vulnerability=LOG4SHELL)["results"]) == 1


def test_waiver_is_shown_only_for_findings_that_its_author_saw(world, find, client):
    gate = {"name": "scan", "evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("scanned", gates=[gate])
    version = world.version()
    upload(version, trivy(LOG4SHELL))
    request = world.request(world.release(version))
    expires_at = timezone.now() + timedelta(days=9)
    waive_gate(
        request.number, gate="scan", reason="=Firewalled", expires_at=expires_at, by=world.rashid
    )
    world.deployed(request)
    upload(version, trivy(LOG4SHELL, "CVE-2020-1"))

    (waiver,) = find(vulnerability=LOG4SHELL)["results"][0]["waivers"]

    assert (waiver["state"], waiver["waived_by"]) == ("active", "rashid")
    assert find(vulnerability="CVE-2020-1")["results"][0]["waivers"] == []
    assert "by Rashid Haddad" in client.get("/inventory/", {"vulnerability": LOG4SHELL}).text
    assert "scan (active): =Firewalled" in client.get("/inventory/export.csv?package=log4j").text


def test_unusable_scans_are_unknown(world, find):
    deploy(world, {"SchemaVersion": 2, "Results": []}, artifact="empty")
    expired = deploy(world, trivy("CVE-2020-1"), artifact="expired")
    expired.evidence.filter(kind="vulnerabilities").update(valid_until=timezone.now())
    upload(deploy(world, artifact="sharded"), trivy("CVE-2020-1"), name="scan 1/2")

    answer = find(vulnerability=LOG4SHELL)

    assert codes(answer) == {
        "empty": ["inconclusive"],
        "expired": ["expired"],
        "sharded": ["incomplete"],
    }
    assert answer["not_found"] == []


def test_report_about_the_release_counts_for_its_artifacts(world, find):
    request = world.deployed()
    upload(request.release, trivy(LOG4SHELL))

    (row,) = find(vulnerability=LOG4SHELL)["results"]

    assert "whole release" in row["uncertain"][0]


def test_unfinished_and_errored_deployments_may_be_running(world, find):
    deploy(world, trivy("CVE-2020-1"))
    version = world.version()
    upload(version, trivy(LOG4SHELL))
    deployment = world.start_deployment(world.request(world.release(version)))
    assert "still deploying" in find(vulnerability=LOG4SHELL)["results"][0]["uncertain"][0]

    Deployment.objects.filter(pk=deployment.pk).update(state="errored", finished_at=timezone.now())
    DeploymentStep.objects.filter(deployment=deployment).update(state="failed")

    for identifier in (LOG4SHELL, "CVE-2020-1"):
        answer = find(vulnerability=identifier)
        assert "state of these artifacts is unknown" in answer["results"][0]["uncertain"][0]
        assert codes(answer) == {"payments-api": ["deployment_state_unknown"]}


def test_drift_and_unobserved_live_state_are_unknown(world, find):
    deploy(world, trivy("CVE-2020-1"))
    Target.objects.filter(environment=world.staging).update(
        executor="kubernetes", cluster=Cluster.objects.create(name="main"), namespace="payments"
    )
    assert "not been observed" in find(vulnerability=LOG4SHELL)["unknown"][0]["reason"]
    Snapshot.objects.create(environment=world.staging, images=[])
    assert "watcher is not running" in find(vulnerability=LOG4SHELL)["unknown"][0]["reason"]
    Watcher.objects.update_or_create(defaults={"lease_until": timezone.now() + timedelta(hours=1)})
    assert find(vulnerability=LOG4SHELL)["unknown"] == []

    stray = world.version()
    upload(stray, trivy(LOG4SHELL))
    open_finding(world, "not_approved", artifact="payments-api", digests=[stray.digest])
    open_finding(world, "unbound", images=["nginx"])

    answer = find(vulnerability=LOG4SHELL)
    (row,) = answer["results"]
    assert (row["digest"], row["change_request"], row["approved_by"]) == (stray.digest, None, [])
    assert codes(answer) == {"payments-api": ["drift"], "": ["drift"]}


@transaction.atomic
def open_finding(world: World, kind, **facts):
    finding = Finding.objects.create(
        project=world.project,
        environment=world.staging,
        kind=kind,
        sentence="Drifted.",
        facts=facts,
    )
    details = {"what": "Drifted.", "severity": "high", "finding": finding.pk}
    record(DeploymentEvent.FINDING_OPENED, subject=world.staging, by=get_system_user(), **details)


def test_page_leads_from_overview_to_quarantine(world, find, client):
    version = deploy(world, trivy(LOG4SHELL), sbom(LOG4J))
    deploy(world, artifact="bare")
    link, url = f"?vulnerability={LOG4SHELL}", f"/artifact-versions/{version.pk}/bar/"

    overview = client.get("/inventory/")
    assert link in overview.text
    assert overview.context["overview"].severities[0] == ("critical", 1, 0)
    assert [count for _, count in overview.context["overview"].coverage] == [1, 1, 1]
    assert link not in client.get("/inventory/?severity=low").text
    assert f"/inventory/{link}" in client.get(f"/artifact-versions/{version.pk}/").text
    assert url in client.get(f"/inventory/{link}").text
    client.force_login(world.vera)
    assert url not in client.get(f"/inventory/{link}").text
    client.force_login(world.sofia)
    assert client.post(url, {"reason": "Log4Shell"}).status_code == 302
    assert find(vulnerability=LOG4SHELL)["results"][0]["quarantined"] is True


def test_export_lists_all_three_groups_and_escapes_formulas(world, find, client):
    deploy(world, {**sbom(), "components": [{"name": "=log4j()", "version": "1"}]}, artifact="a")
    deploy(world, artifact="b")
    deploy(world, sbom("pkg:npm/qs@6.5.2"), artifact="c")

    rows = csv.DictReader(
        io.StringIO(client.get("/inventory/export.csv?package=log4j").content.decode("utf-8-sig"))
    )

    assert [(row["status"], row["artifact"], row["package"]) for row in rows] == [
        ("found", "a", "'=log4j()"),
        ("unknown", "b", ""),
        ("not_found", "c", ""),
    ]


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("", "Enter either a vulnerability ID or a package"),
        ("vulnerability=a&package=b", "Enter either a vulnerability ID or a package"),
        ("versions=1", "Enter the package"),
        ("package=a&versions=~1", "is not a version comparison"),
        ("package=pkg:npm", "is not a package URL"),
        ("package=pkg:npm/a@1&versions=2", "already has a version"),
        ("package=%25%25%25", "cannot be read as a package"),
        ("vulnerability=log4shell", "is not a vulnerability ID"),
        ("package=a%00", "Null characters"),
        ("package=a&tier=moon", "Select a valid choice"),
        (f"vulnerability={'a' * 401}", "at most 400 characters"),
    ],
)
def test_invalid_query_names_the_cause(find, client, query, message):
    for path in ("/api/v1/inventory/", "/inventory/export.csv"):
        response = client.get(f"{path}?{query}")
        assert response.status_code in {400, 422}
        assert message in response.text


def test_query_counts_are_constant(world, find, client):
    urls = [
        "/inventory/",
        f"/inventory/?vulnerability={LOG4SHELL}",
        "/api/v1/inventory/?package=log4j",
    ]

    def add_and_count(*names):
        for name in names:
            version = deploy(
                world, trivy(LOG4SHELL, f"CVE-2020-{name}"), sbom(LOG4J), artifact=name
            )
            upload(version, vex(version))
        return [count_page_queries(client, url) for url in urls]

    assert add_and_count("1") == add_and_count("2", "3")


def test_search_and_inventory_count_unknowns_alike(world, client):
    deploy(world, artifact="api")
    deploy(world, artifact="worker")
    client.force_login(world.vera)
    for url in (f"/inventory/?vulnerability={LOG4SHELL}", f"/search/?q={LOG4SHELL}"):
        assert "Unknown for 2 artifacts in 1 environment" in client.get(url).text
