"""Pasted queries, source packages and reindexing never give a false "not found"."""

import pytest
from django.utils import timezone

from devkit.demo.reports import build_sarif
from releases.evidence.index_backfill import backfill_index
from releases.models import IndexedReport, ReportComponent
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, codes, deploy, sbom, trivy

pytestmark = pytest.mark.core

LIBSSL = "pkg:deb/debian/libssl3@3.0.9-1?upstream=openssl"


def test_pasted_queries_are_understood(world, find, client):
    document = sbom(LOG4J, LIBSSL, "pkg:npm/%40harbour/core@7.1.0", "pkg:alpine/musl@1.2.3-r0")
    short = {"name": "gpgme", "version": "1.3.2", "purl": "pkg:rpm/amazon/gpgme@1.3.2-5"}
    document["components"].append(short)
    deploy(world, document, trivy(LOG4SHELL))
    packages = (
        "log4j 2.14", "@harbour/core@7.1.0", "org.apache.logging.log4j:log4j-core:2.14.1", "log4j-*",
        "log4j-core-2.14.1.jar", "qs, log4j <2.17", "openssl", "pkg:apk/alpine/musl", short["purl"],
    )  # fmt: skip
    identifiers = (
        f"{LOG4SHELL}.", f"https://nvd.nist.gov/vuln/detail/{LOG4SHELL}", f"CVE-2020-1, {LOG4SHELL}",
    )  # fmt: skip

    assert [text for text in packages if not find(package=text)["count"]] == []
    assert [text for text in identifiers if not find(vulnerability=text)["count"]] == []
    assert find(package="gpgme", versions="<1.3.2-5")["count"] == 0
    assert find(package="log4j 2.15")["other_versions"][0]["version"] == "2.14.1"
    assert find(package="opensls")["similar_packages"] == ["openssl"]
    assert "Other versions are running" in client.get("/inventory/?package=log4j+2.15").text
    assert "log4j-core 2.14.1" in client.get("/search/?q=log4j+2.14").text
    assert "too long" in client.get("/search/", {"q": "a" * 201}).text


def test_answer_is_incomplete_until_reports_are_reindexed(world, find, client):
    deploy(world, sbom(LIBSSL))
    ReportComponent.objects.exclude(installed_package=None).delete()
    IndexedReport.objects.update(format=1)

    answer = find(package="openssl")
    assert (answer["incomplete"], codes(answer)) == (True, {"payments-api": ["not_indexed"]})
    for path in ("/inventory/?package=openssl", "/search/?q=openssl"):
        assert "answer is incomplete" in client.get(path).text

    assert backfill_index(seconds=600) == 1
    answer = find(package="openssl")
    assert answer["incomplete"] is False
    assert answer["results"][0]["packages"][0]["matched_as"] == "openssl 3.0.9-1"


def test_reindexing_keeps_a_pruned_report_complete(world, find):
    deploy(world, sbom(LIBSSL)).evidence.update(pruned_at=timezone.now())
    IndexedReport.objects.update(format=2)

    assert backfill_index(seconds=600) == 1
    assert IndexedReport.objects.get().is_complete
    assert find(package="openssl")["count"] == 1


def test_sarif_report_with_vulnerabilities_counts_as_a_scan(world, find):
    deploy(world, build_sarif(high=1))

    assert find(vulnerability=LOG4SHELL)["not_found_count"] == 1


def test_names_from_package_managers_and_files_are_understood(world, find):
    pasted = {
        "pkg:apk/alpine/less@590-r0": ["less 590-r0", "less:590-r0", "less-590-r0"],
        "pkg:deb/debian/tzdata@2023c-5": ["tzdata 2023c-5", "tzdata@2023c-5", "tzdata_2023c-5_all.deb"],
        LIBSSL: ["libssl3:amd64", "libssl3:amd64 3.0.9-1", "libssl3_3.0.9-1_amd64.deb"],
        "pkg:rpm/redhat/systemd@252-14.el9": ["systemd-252-14.el9.x86_64"],
        "pkg:rpm/redhat/java-1.8.0-openjdk@1.8.0.382-2.el9": ["java-1.8.0-openjdk-1.8.0.382-2.el9.x86_64"],
        "pkg:rpm/redhat/389-ds-base@2.2.4-3.el9": ["qs, 389-ds-base"],
        "pkg:pypi/requests@2.31.0": ["requests-2.31.0-py3-none-any.whl"],
        "pkg:nuget/Newtonsoft.Json@13.0.1": ["Newtonsoft.Json.13.0.1.nupkg"],
        "pkg:npm/lodash@4.17.20": ["node_modules/a/node_modules/lodash", "lodash:", "npm:lodash"],
        "pkg:deb/debian/libxml2@2.9.14": ["libxml2/stable", "libxml2/stable-security,now 2.9.14"],
        LOG4J: ["log4j-core.jar"],
    }  # fmt: skip
    deploy(world, sbom(*pasted))

    texts = [text for group in pasted.values() for text in group]
    assert [text for text in texts if not find(package=text)["count"]] == []
    others = ("less:590-r1", "tzdata 2023d-1", "systemd-252-15.el9.x86_64")
    assert [text for text in others if find(package=text)["count"]] == []


def test_global_search_finds_a_name_with_a_version(world, client):
    deploy(world, sbom("pkg:pypi/harbour-fee-export@2.10.4"))
    client.force_login(world.sofia)

    def search(text):
        results = client.get("/api/v1/search/", {"q": text}).json()["results"]
        return [result["title"] for result in results]

    assert search("harbour_fee_export:2.10.4") == ["harbour-fee-export 2.10.4"]
    assert "harbour-fee-export 2.10.4" not in search("harbour_fee_export:2.10.5")
