"""Parser for VEX documents, which state that a vulnerability does not affect a product.

Because they suppress findings, uploading one requires its own permission.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.excuses import are_excuses, read_excuses
from releases.parsers.excuses.port import EXCUSING, Excuse, stated_at
from releases.parsers.kind import (
    Kind,
    Row,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.strict_json import read_json_of_a_tool

LARGEST: Final = 16 * 1024 * 1024
MOST_STATEMENTS: Final = 500
_LONGEST: Final = 300


class Vex(Kind):
    """The `vex` evidence kind: Vulnerability Exploitability eXchange statements."""

    kind = "vex"
    version = "1"
    title = "VEX statements"
    report = "VEX document"
    hint = "VEX: vulnerabilities that do not affect the artifact (OpenVEX, CSAF or CycloneDX)"
    facts = {
        "statements": "number of statements",
        "author": "the document's author",
        "issued_at": "the document's issue date",
        "excuses": "the individual statements",
    }
    first_facts = ("statements", "author", "issued_at")
    predicate_types = ("https://openvex.dev/ns",)
    columns = ("Vulnerability", "Statement")
    excuses_others = True

    def looks_like(self, look: Look) -> bool:
        return are_excuses(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_excuses(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if document is None:
            raise EvidenceRejected(
                "The VEX format is not supported. Upload OpenVEX, CSAF 2, or a CycloneDX "
                "document that contains only vulnerability analyses."
            )
        if len(document.excuses) > MOST_STATEMENTS:
            raise EvidenceRejected(
                f"The document has more than {MOST_STATEMENTS} statements. Split it into several "
                "reports and give each a name."
            )
        facts: dict[str, Json] = {
            "statements": len(document.excuses),
            "author": clip(document.author, _LONGEST),
            "issued_at": clip(document.issued_at, 40),
            "excuses": [_listed(statement, document.author) for statement in document.excuses],
        }
        authors = (document.author,) if document.author else ()
        if not document.excuses:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE,
                facts,
                "The document contains no statements.",
                tools=authors,
            )
        suppressing_count = sum(statement.status in EXCUSING for statement in document.excuses)
        summary = (
            f"{suppressing_count} of {len(document.excuses)} statements suppress a vulnerability"
        )
        author_note = f" (author: {clip(document.author, 100)})" if document.author else ""
        return Parsed(EvidenceOutcome.PASS, facts, f"{summary}{author_note}.", tools=authors)

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the vulnerability IDs."""
        statements = map(as_mapping, as_list(facts["excuses"]))
        return frozenset(str(statement["vulnerability"]).upper() for statement in statements)

    def is_newer(self, facts: Facts, other: Facts) -> bool:
        """Return whether the latest statement in `facts` is newer than the latest in `other`."""
        latest, other_latest = _latest(facts), _latest(other)
        return latest is not None and other_latest is not None and latest > other_latest

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        facts = summed(reports, ("statements",))
        facts["excuses"] = [
            statement for report in reports for statement in as_list(report.facts["excuses"])
        ]
        for name in ("author", "issued_at"):
            facts[name] = ", ".join(dict.fromkeys(str(report.facts[name]) for report in reports))
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        return [
            Row(
                str(statement["vulnerability"]),
                f"{str(statement['status']).replace('_', ' ')} in "
                f"{statement.get('component') or statement.get('product') or 'all components'}: "
                f"{str(statement.get('justification') or 'no reason given').replace('_', ' ')}",
            )
            for statement in map(as_mapping, as_list(facts["excuses"]))
        ]


def _latest(facts: Facts) -> datetime | None:
    timestamps = (stated_at(as_mapping(statement)) for statement in as_list(facts["excuses"]))
    return max(filter(None, timestamps), default=None)


def _listed(statement: Excuse, author: str) -> Json:
    fields = {
        "vulnerability": statement.vulnerability,
        "status": statement.status,
        "product": statement.product,
        "component": statement.component,
        "justification": statement.justification,
        "said_at": statement.said_at,
        "author": author,
    }
    present: dict[str, Json] = {
        name: clip(value, _LONGEST) for name, value in fields.items() if value
    }
    present.setdefault("vulnerability", "")
    present.setdefault("status", "")
    return {**present, "aliases": [clip(alias, _LONGEST) for alias in statement.aliases[:20]]}
