"""Bob reviews the night's changes, and Alice reads the figures and the change report."""

import csv
from collections import defaultdict

from tests.journeys.incidents.service import Service


def review_everything(service: Service, count: int) -> None:
    """Carol wrote the code and Dan acted, so Bob reviews, unless he approved the change."""
    people = service.people
    requests = [service.read_request(row["label"]) for row in service.list_requests()]
    reviews = {
        f"/change-requests/{row['label']}/": "alice" if row["approvals"] else "bob"
        for row in requests
        if row["review"]
    }
    people.open("bob", "/")
    for link in people.page.locator("main a[href*='/manual-fixes/']").all():
        reviews[link.get_attribute("href")] = "bob"
    for address, reviewer in reviews.items():
        assert "Submit review" not in people.open("dan", address)
        people.open(reviewer, address)
        people.page.get_by_label("Outcome").select_option(label="Accepted")
        people.tap("Submit review", notes="The right call")
        assert "Submit review" not in people.page.inner_text("main")
    assert len(reviews) == count, reviews


def check_environment(service: Service, version: str, environment: str = "production") -> None:
    page = service.open_environment("bob", environment)
    assert version in page, page
    assert "Pinned" not in page, page
    status = service.run(f"gatehouse status {environment} --output json")
    assert f'"release": "{version}"' in status, status


def check_dora(service: Service, **expected: int) -> None:
    query = f"?project={service.slug}&tier=production"
    figures = service.people.call("alice", f"delivery/{query}")["all"]
    assert {name: figures[name] for name in expected} == expected, figures
    page = service.people.open("alice", f"/delivery/{query}")
    assert f"{expected['failures'] / expected['attempts']:.0%}" in page, page


def check_row(row: dict[str, str]) -> None:
    kind = row["kind"]
    if kind == "outside":
        assert row["exceptions"] == "outside_change", row
    elif kind == "rollback" and not row["approvers"]:
        assert (row["requested_by"], row["exceptions"]) == ("Dan", ""), row
        assert "Reviewed by Bob" in row["notes"], row
    else:
        assert row["independent"] == "yes", row
        assert row["exceptions"] == ("" if kind == "promotion" else kind), row


def read_change_report(service: Service) -> dict[str, str]:
    """Check each row's exceptions, and return the versions by kind and result, oldest first."""
    service.run("gatehouse change-report --tier production ~/changes.csv", by="alice")
    with (service.home / "changes.csv").open(encoding="utf-8-sig") as file:
        rows = [row for row in csv.DictReader(file) if row["kind"] != "not_watched"]
    changes = defaultdict(list)
    for row in sorted(rows, key=lambda row: row["deployed_at"]):
        kind = row["kind"]
        check_row(row)
        if kind == "outside":
            changes[kind].append(row["service"])
            continue
        changes[f"{kind} {row['result']}"].append(row["version"])
    return {group: " ".join(versions) for group, versions in changes.items()}
