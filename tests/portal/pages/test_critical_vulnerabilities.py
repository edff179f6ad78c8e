"""Approvers and the dashboard see the critical vulnerabilities that the inventory sees."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from deployments.findings.transitions import close_finding, open_finding
from models_registry.models import Finding
from releases.actions.request_waiver import request_waiver
from releases.actions.waive import waive_gate
from releases.models import IndexedReport, Waiver
from tests.deployments.inventory.reports import LOG4SHELL, deploy, trivy, upload, vex
from tests.deployments.inventory.test_unknown_scanners import listing
from tests.portal.pages.test_dashboard import STAGING, assert_health, get_grid
from tests.portal.pages.test_inbox import get_sections

HIGH = "CVE-2021-45105"
ALL_CLEAR = "No known problems"


def get_page(client, request, path=""):
    return client.get(f"/change-requests/{request.label}/{path}").text


def test_request_names_vulnerabilities_that_are_already_deployed(world, as_):
    deploy(world, trivy(LOG4SHELL))
    version = world.version()
    upload(version, trivy(LOG4SHELL))
    request = world.request(world.release(version))

    for path in ("", "risks/"):
        page = get_page(as_("tom"), request, path)
        assert f"Critical vulnerability: {LOG4SHELL} in log4j-core (already deployed)." in page
        assert "No new vulnerabilities" not in page
    assert "payments-api, already deployed" in get_page(as_("tom"), request, "?tab=evidence")


def test_request_names_vulnerabilities_from_a_scan_of_the_release(world, as_):
    release = world.release()
    upload(release, trivy(HIGH, severity="HIGH"))

    assert f"High vulnerability: {HIGH} in" in get_page(as_("tom"), world.request(release))


@pytest.mark.reasons("missing_scan")
def test_a_code_scan_gives_no_all_clear_for_packages(world, as_):
    report = {"version": "2.1.0", "runs": [{"tool": {"driver": {"name": "Lint"}}, "results": []}]}
    deploy(world, report)
    version = world.version()
    upload(version, report)

    request = world.request(world.release(version))
    for path in ("", "risks/", "?tab=evidence"):
        page = get_page(as_("tom"), request, path)
        assert "The packages of payments-api may not have been scanned" in page
        assert "No new vulnerabilities" not in page
    assert "No new findings" in page


@pytest.mark.parametrize("has_other_artifact", [False, True])
def test_unknown_scanners_give_no_all_clear(world, as_, has_other_artifact):
    deploy(world, trivy(LOG4SHELL))
    versions = [world.version()]
    upload(versions[0], listing())
    if has_other_artifact:
        deploy(world, trivy(), artifact="scanned")
        versions.append(world.version("scanned"))
        upload(versions[1], trivy())
    request = world.request(world.release(*versions))

    risk = "of payments-api does not show that it looked for vulnerabilities"
    warnings = {"": risk, "risks/": risk, "?tab=evidence": "May not have been scanned"}
    for path, warning in warnings.items():
        page = get_page(as_("tom"), request, path)
        assert warning in page
        for all_clear in ("No new vulnerabilities", "1 fixed", "0 total"):
            assert all_clear not in page


def test_scan_with_known_scanners_removes_the_risk(world, as_):
    deploy(world, trivy(LOG4SHELL))
    upload(version := world.version(), listing(), name="secrets")
    upload(version, trivy(), name="packages")
    request = world.request(world.release(version))

    assert "looked for vulnerabilities" not in get_page(as_("tom"), request)
    assert "1 fixed" in get_page(as_("tom"), request, "?tab=evidence")


def test_unscanned_environments_are_shown_beside_problems(world, as_):
    deploy(world, trivy(LOG4SHELL))
    IndexedReport.objects.update(is_complete=False)

    page = as_("vera").get("/dashboard/").text
    assert "with problems" in page and "Vulnerabilities unknown in" in page


def test_critical_vulnerability_is_a_problem_until_it_is_replaced(world, as_):
    deploy(world, trivy(LOG4SHELL))
    assert_health(world, "problem")
    assert ALL_CLEAR not in as_("vera").get("/dashboard/").text
    assert get_grid(world.vera)["totals"]["critical_vulnerabilities"] == 1
    for path in ("/dashboard/", "/projects/payments/", STAGING):
        assert "1 critical vulnerability" in as_("vera").get(path).text

    deploy(world, trivy(HIGH, severity="HIGH"))
    assert ALL_CLEAR in as_("vera").get("/dashboard/").text


def test_suppressed_vulnerability_is_no_problem(world, as_):
    version = deploy(world, trivy(LOG4SHELL))
    upload(version, vex(version))

    assert get_grid(world.vera)["totals"]["critical_vulnerabilities"] == 0
    assert ALL_CLEAR in as_("vera").get("/dashboard/").text


def test_dashboard_gives_no_all_clear_without_indexed_scans(world, as_):
    version = deploy(world)
    assert "Vulnerabilities unknown in" in as_("vera").get("/dashboard/").text
    upload(version, trivy(HIGH, severity="HIGH"))
    assert get_grid(world.vera)["totals"]["unscanned_environments"] == 0
    IndexedReport.objects.update(format=1)
    assert get_grid(world.vera)["totals"]["unscanned_environments"] == 1


def test_waiver_covers_what_its_form_shows_until_it_expires(world, as_):
    version, scan = world.version(), trivy(LOG4SHELL)
    scan["Results"] += trivy(HIGH, severity="HIGH")["Results"]
    upload(version, scan)
    gate = {"name": "scan", "evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
    world.policy("strict", gates=[gate])
    request = world.request(world.release(version))
    request_waiver(request.number, gate="scan", reason="Lookups are disabled.", by=world.priya)

    form = get_page(as_("rashid"), request, "waive/")
    assert f"payments-api: {LOG4SHELL} in log4j-core (critical)" in form
    assert "Lookups are disabled." in form
    assert HIGH not in form

    until = timezone.now() + timedelta(days=1)
    waive_gate(request.number, gate="scan", reason="Agreed.", expires_at=until, by=world.rashid)
    page = get_page(as_("tom"), request)
    assert f"High vulnerability: {HIGH}" in page
    assert "Critical vulnerability:" not in page

    request.refresh_from_db()
    world.deployed(request)
    assert ALL_CLEAR in as_("vera").get("/dashboard/").text
    Waiver.objects.update(expires_at=timezone.now())
    assert_health(world, "problem")


def test_revert_shows_the_running_image_as_current(world, as_):
    release, running = world.deployed().release, world.version()
    upload(running, trivy(LOG4SHELL))
    with transaction.atomic():
        for kind, facts in [
            ("changed_by_hand", {"image": "registry.example.com/api:hotfix"}),
            ("not_approved", {"digests": [running.digest]}),
        ]:
            facts["artifact"] = "payments-api"
            open_finding(
                world.staging, kind, place="api", sentence="Wrong.", severity="low", facts=facts
            )
    assert_health(world, "problem")
    revert = world.request(release, kind="rollback")
    before = [get_page(as_("tom"), revert, path) for path in ("", "?tab=changes")]
    world.deployed(revert)
    with transaction.atomic():
        for finding in Finding.objects.unsettled():
            close_finding(finding, "Reverted.")

    after = [get_page(as_("tom"), revert, path) for path in ("", "?tab=changes")]
    for overview, changes in (before, after):
        assert overview.count("api:hotfix") == 2
        assert running.digest in changes
    assert "api:hotfix" not in get_page(as_("tom"), world.request())


def test_failed_request_leaves_the_inbox_when_it_is_superseded(world):
    failed = world.deployed(result="failed")
    world.deployed(world.request(world.release(world.version("worker"))))
    assert get_sections("priya")["Blocked or unsuccessful"] == [failed.label]
    world.deployed()
    assert "Blocked or unsuccessful" not in get_sections("priya")
