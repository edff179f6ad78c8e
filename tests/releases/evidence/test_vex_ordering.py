"""VEX statements are ordered by instant, and no author displaces another."""

import io
import json

import pytest

from releases.actions.add_evidence import add_evidence
from releases.gates import GateItem
from releases.gates.vex import find_suppressing_statement

DIGEST = "sha256:" + "a" * 64
NOON = "2026-03-01T12:00:00Z"


def is_suppressed(*statements):
    subject = {"vulnerability": "CVE-1", "product": DIGEST}
    facts = [
        {**subject, "author": author, "status": status, "said_at": at}
        for author, status, at in statements
    ]
    results = {
        find_suppressing_statement({"id": "CVE-1"}, order, GateItem("api", "image", "1", DIGEST))
        is not None
        for order in (facts, facts[::-1])
    }
    assert len(results) == 1
    return results.pop()


@pytest.mark.parametrize(
    ("fixed_at", "suppressed"),
    [
        ("2026-03-01T13:00:00+02:00", False),
        ("2026-03-01T08:00:00-05:00", True),
        ("2026-03-01T12:00:00.5Z", True),
        ("2026-03-01T13:00:00+01:00", False),
        ("yesterday", False),
    ],
)
def test_timestamps_are_compared_as_instants(fixed_at, suppressed):
    assert is_suppressed(("Ann", "affected", NOON), ("Ann", "fixed", fixed_at)) is suppressed


@pytest.mark.parametrize("authors", [("Ann", "Bo"), ("", "")])
def test_later_statement_does_not_supersede_another_or_an_unknown_author(authors):
    assert not is_suppressed(
        (authors[0], "affected", NOON), (authors[1], "fixed", "2027-01-01T00:00Z")
    )


@pytest.mark.parametrize("name", ["", "vex"])
@pytest.mark.parametrize(
    ("author", "timestamp", "counting"),
    [
        ("Bo", "2027-01-01T00:00:00Z", 2),
        ("Ann", "2025-01-01T00:00:00Z", 2),
        ("Ann", "2027-01-01T00:00:00Z", 1),
    ],
)
def test_document_is_replaced_only_by_a_later_one_of_its_author(
    scene, name, author, timestamp, counting
):
    version = scene.version()
    for name_of_author, at, status in (("Ann", NOON, "affected"), (author, timestamp, "fixed")):
        statement = {"vulnerability": "CVE-1", "products": [version.digest], "status": status}
        document = {
            "@context": "openvex",
            "author": name_of_author,
            "timestamp": at,
            "statements": [statement],
        }
        stream = io.BytesIO(json.dumps(document).encode())
        add_evidence(version, stream=stream, name=name, by=scene.admin)
    assert version.evidence.current().count() == counting
