"""Sorting, filtering and exporting the tables of change requests and findings."""

import csv
from datetime import timedelta
from html import unescape

import pytest
from django.db import transaction
from django.urls import reverse
from django.utils import timezone

from audit.recording.record import record
from catalog.actions.create_project import create_project
from deployments.findings.transitions import open_finding
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.views.change_table import COLUMNS, PAGE_SIZE
from tests import factories
from tests.portal.pages.test_quarantine import page_text

CHANGES, FINDINGS = "/change-requests/", "/findings/"
FINAL_STATES = ["deployed", "rejected", "expired"]
KINDS = ["emergency", "promotion", "rollback"]
SEVERITIES = ["low", "medium", "high", "critical"]


def record_change(request):
    """Record the audit event that the database requires for a row written directly."""
    record(
        ReleaseEvent.WITHDRAWN,
        subject=request,
        by=request.requested_by,
        after=request.state,
        private={"comment": ""},
    )


def create_history(world, count):
    """Add finished requests with many equal values, alternating between two projects."""
    other = create_project(slug="atlas", name="atlas", risk_tier="critical", by=factories.admin())
    releases, now = [world.release(tested=False) for _ in range(2)], timezone.now()
    with transaction.atomic():
        requests = ChangeRequest.objects.bulk_create(
            ChangeRequest(
                project=other if index % 2 else world.project,
                environment=world.production if index % 5 else world.staging,
                release=releases[index % 7 % 2],
                state=FINAL_STATES[index % 3],
                kind=KINDS[index % 4 % 3],
                requested_by=world.tom if index % 6 else world.priya,
                reason="Fix the checkout timeout.",
                state_since=now,
            )
            for index in range(count)
        )
        for index, request in enumerate(requests):
            request.requested_at = now - timedelta(hours=index % 4)
            record_change(request)
        ChangeRequest.objects.bulk_update(requests, ["requested_at"])
    return requests


@transaction.atomic
def create_findings(world, count):
    return [
        open_finding(
            world.production if index % 5 else world.staging,
            kind="degraded" if index % 3 else "changed_by_hand",
            severity=SEVERITIES[index % 4],
            owner=world.tom if index % 2 else None,
            place=f"api/{index}",
            sentence="=The workload keeps restarting.",
            facts={},
        )
        for index in range(count)
    ]


@pytest.fixture
def admin_client(client, world):
    client.force_login(factories.admin())
    return client


def get_ids(page):
    return [getattr(row, "number", None) or row.pk for row in page.context["shown"].rows]


def read_pages(client, url, direction="after_url"):
    """Follow the page links. Returns the IDs on each page, and the last response."""
    pages = []
    while url:
        response = client.get(url)
        pages.append(get_ids(response))
        url = getattr(response.context["shown"], direction)
    return pages, response


def read_export(client, page):
    response = client.get(page.context["export_url"])
    assert response.streaming
    return list(csv.DictReader(response.getvalue().decode("utf-8-sig").splitlines()))


def test_every_change_column_sorts_across_pages_and_in_the_export(world, admin_client):
    newest_first = create_history(world, 2 * PAGE_SIZE + 3)[::-1]
    keys = {
        "number": lambda request: request.number,
        "project": lambda request: request.project.name.lower(),
        "release": lambda request: request.release_id,
        "environment": lambda request: request.environment.name,
        "state": lambda request: FINAL_STATES.index(request.state),
        "risk": lambda request: SEVERITIES.index(request.project.risk_tier),
        "kind": lambda request: request.kind,
        "requester": lambda request: request.requested_by.display_name.lower(),
        "requested": lambda request: request.requested_at,
    }
    assert keys.keys() == COLUMNS.keys()
    for sort in [*keys, "-risk", "-project", "-requested"]:
        ordered = sorted(newest_first, key=keys[sort.lstrip("-")], reverse=sort[0] == "-")
        expected = [request.number for request in ordered]
        pages, last = read_pages(admin_client, f"{CHANGES}?sort={sort}")
        assert [number for page in pages for number in page] == expected, sort
        assert [int(row["number"]) for row in read_export(admin_client, last)] == expected, sort
    earlier, _ = read_pages(admin_client, last.context["shown"].before_url, "before_url")
    assert earlier == [pages[1], pages[0]]


def test_next_page_does_not_shift_when_the_last_row_changes(world, admin_client):
    create_history(world, PAGE_SIZE + 9)
    first = admin_client.get(CHANGES, {"sort": "-state"})
    url = first.context["shown"].after_url
    expected = get_ids(admin_client.get(url))
    last = ChangeRequest.objects.get(pk=get_ids(first)[-1])
    last.state = "rolled_back"
    last.save()
    record_change(last)
    assert get_ids(admin_client.get(url)) == expected


def test_changes_can_be_filtered_by_risk_and_kind(world, admin_client):
    requests = create_history(world, 8)
    page = admin_client.get(CHANGES, {"risk": "critical", "kind": "emergency"})
    assert get_ids(page) == [requests[7].number, requests[3].number]
    rows = read_export(admin_client, page)
    assert [(row["risk"], row["kind"]) for row in rows] == [("critical", "emergency")] * 2
    assert page.context["sorting"].headers["state"].url.endswith("kind=emergency&sort=state")


def test_project_list_exports_its_own_filtered_requests(world, admin_client):
    requests = create_history(world, 8)
    url = reverse("releases:change-requests", args=["payments"])
    page = admin_client.get(url, {"kind": "emergency", "sort": "number"})
    expected = [requests[0].number, requests[4].number]
    assert get_ids(page) == expected
    assert '<option value="emergency" selected>' in page.text
    assert [int(row["number"]) for row in read_export(admin_client, page)] == expected


def test_invalid_cursor_shows_the_first_page_of_a_sorted_list(world, admin_client):
    create_history(world, 2)
    cursors = [
        ("state", "1~x"), ("state", f"1~{10**30}"), ("kind", "1~\x00"), ("kind", "x~a"), ("kind", "1"),
        ("requested", "1~never"), ("requested", "1~0001-01-01T00:00+23:59"),
    ]  # fmt: skip
    for sort, cursor in cursors:
        assert len(get_ids(admin_client.get(CHANGES, {"sort": sort, "after": cursor}))) == 2


@pytest.mark.parametrize("url", [CHANGES, FINDINGS])
def test_unknown_sort_column_and_filter_value_are_reported(url, admin_client):
    for params, message in [
        ({"sort": "password"}, "Unknown sort column"),
        ({"risk": "huge"}, "huge is not one of the available choices"),
    ]:
        assert message in page_text(admin_client.get(url, params))
        export = admin_client.get(f"{url}export.csv", params)
        assert (export.status_code, message in unescape(export.text)) == (422, True)


def test_findings_sort_across_pages_and_in_the_export(world, admin_client):
    newest_first = create_findings(world, 53)[::-1]
    keys = {
        "-severity": lambda finding: SEVERITIES.index(finding.severity),
        "assignee": lambda finding: finding.owner is not None,
        "environment": lambda finding: finding.environment.name,
        "found": lambda finding: finding.pk,
    }
    for sort, key in keys.items():
        expected = [row.pk for row in sorted(newest_first, key=key, reverse=sort[0] == "-")]
        pages, last = read_pages(admin_client, f"{FINDINGS}?sort={sort}")
        assert [pk for page in pages for pk in page] == expected, sort
        assert [int(row["id"]) for row in read_export(admin_client, last)] == expected, sort
    for header in last.context["sorting"].headers.values():
        assert len(get_ids(admin_client.get(header.url))) == 50


def test_finding_export_applies_filters_and_permissions_and_escapes_formulas(world, as_):
    findings = create_findings(world, 8)
    params = {"severity": "critical", "kind": "changed_by_hand", "risk": world.project.risk_tier}
    client = as_("vera")
    page = client.get(FINDINGS, params)
    assert all(f'<option value="{value}" selected>' in page.text for value in params.values())
    [row] = read_export(client, page)
    assert (row["id"], row["message"]) == (str(findings[3].pk), "'=The workload keeps restarting.")
    assert get_ids(client.get(FINDINGS, {**params, "risk": "critical"})) == []
    assert read_export(as_("olga"), client.get(FINDINGS, params)) == []
