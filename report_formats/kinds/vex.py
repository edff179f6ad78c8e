"""Parser for VEX documents, which state that a vulnerability does not affect a product.

Because they suppress findings, uploading one requires its own permission.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import (
    Kind,
    Row,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.readers.vex import is_vex_document, read_vex_document
from report_formats.readers.vex.base import SUPPRESSING_STATUSES, VexStatement, get_statement_time
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
MAX_STATEMENTS: Final = 500
_MAX_VALUE_LENGTH: Final = 300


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

    def looks_like(self, look: ReportPreview) -> bool:
        return is_vex_document(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_vex_document(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        if document is None:
            raise EvidenceRejected(
                "The VEX format is not supported. Upload OpenVEX, CSAF 2, or a CycloneDX "
                "document that contains only vulnerability analyses."
            )
        if len(document.statements) > MAX_STATEMENTS:
            raise EvidenceRejected(
                f"The document has more than {MAX_STATEMENTS} statements. Split it into several "
                "reports and give each a name."
            )
        facts: dict[str, Json] = {
            "statements": len(document.statements),
            "author": truncate_line(document.author, _MAX_VALUE_LENGTH),
            "issued_at": truncate_line(document.issued_at, 40),
            "excuses": [
                _build_statement_facts(statement, document.author)
                for statement in document.statements
            ],
        }
        authors = (document.author,) if document.author else ()
        if not document.statements:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE,
                facts,
                "The document contains no statements.",
                tools=authors,
            )
        suppressing_count = sum(
            statement.status in SUPPRESSING_STATUSES for statement in document.statements
        )
        summary = (
            f"{suppressing_count} of {len(document.statements)} statements suppress a vulnerability"
        )
        author_note = f" (author: {truncate_line(document.author, 100)})" if document.author else ""
        return Parsed(EvidenceOutcome.PASS, facts, f"{summary}{author_note}.", tools=authors)

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the vulnerability IDs."""
        statements = map(as_mapping, as_list(facts["excuses"]))
        return frozenset(str(statement["vulnerability"]).upper() for statement in statements)

    def is_newer(self, facts: Facts, other: Facts) -> bool:
        """Return whether the latest statement in `facts` is newer than the latest in `other`."""
        latest, other_latest = _get_latest_statement_time(facts), _get_latest_statement_time(other)
        return latest is not None and other_latest is not None and latest > other_latest

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        facts = sum_facts(reports, ("statements",))
        facts["excuses"] = [
            statement for report in reports for statement in as_list(report.facts["excuses"])
        ]
        for name in ("author", "issued_at"):
            facts[name] = ", ".join(dict.fromkeys(str(report.facts[name]) for report in reports))
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]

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


def _get_latest_statement_time(facts: Facts) -> datetime | None:
    timestamps = (
        get_statement_time(as_mapping(statement)) for statement in as_list(facts["excuses"])
    )
    return max(filter(None, timestamps), default=None)


def _build_statement_facts(statement: VexStatement, author: str) -> Json:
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
        name: truncate_line(value, _MAX_VALUE_LENGTH) for name, value in fields.items() if value
    }
    present.setdefault("vulnerability", "")
    present.setdefault("status", "")
    return {
        **present,
        "aliases": [truncate_line(alias, _MAX_VALUE_LENGTH) for alias in statement.aliases[:20]],
    }
