"""VEX: statements that a known flaw does not matter here. Whoever adds one needs a right of its own."""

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
    """Facts: statements, author, issued_at, excuses."""

    kind = "vex"
    version = "1"
    title = "Excused vulnerabilities"
    report = "statement about vulnerabilities (VEX)"
    hint = "VEX: which known vulnerabilities do not matter, in OpenVEX, CSAF or CycloneDX"
    facts = {
        "statements": "how many",
        "author": "who says so",
        "issued_at": "when",
        "excuses": "each statement",
    }
    first_facts = ("statements", "author", "issued_at")
    predicate_types = ("https://openvex.dev/ns",)
    columns = ("Vulnerability", "What is said of it")
    excuses_others = True

    def looks_like(self, look: Look) -> bool:
        """Return whether one of its formats begins so."""
        return are_excuses(look.document)

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the statements; raise EvidenceRejected for any other report."""
        document = read_excuses(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if document is None:
            raise EvidenceRejected(
                "The report is no VEX that is known: OpenVEX, CSAF 2, or CycloneDX with analyses only."
            )
        if len(document.excuses) > MOST_STATEMENTS:
            raise EvidenceRejected(
                f"The report makes more than {MOST_STATEMENTS} statements. Send several, each with a name."
            )
        facts: dict[str, Json] = {
            "statements": len(document.excuses),
            "author": clip(document.author, _LONGEST),
            "issued_at": clip(document.issued_at, 40),
            "excuses": [_listed(each, document.author) for each in document.excuses],
        }
        authors = (document.author,) if document.author else ()
        if not document.excuses:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE, facts, "The report makes no statement.", tools=authors
            )
        excused = sum(each.status in EXCUSING for each in document.excuses)
        said = f"{excused} of {len(document.excuses)} statements excuse something"
        by = f", by {clip(document.author, 100)}" if document.author else ""
        return Parsed(EvidenceOutcome.PASS, facts, f"{said}{by}.", tools=authors)

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the vulnerabilities."""
        statements = map(as_mapping, as_list(facts["excuses"]))
        return frozenset(str(statement["vulnerability"]).upper() for statement in statements)

    def is_newer(self, facts: Facts, other: Facts) -> bool:
        """Return whether its latest statement was made after the other report's."""
        own, others = _latest(facts), _latest(other)
        return own is not None and others is not None and own > others

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return all statements."""
        facts = summed(reports, ("statements",))
        facts["excuses"] = [said for one in reports for said in as_list(one.facts["excuses"])]
        for name in ("author", "issued_at"):
            facts[name] = ", ".join(dict.fromkeys(str(one.facts[name]) for one in reports))
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return each statement."""
        return [
            Row(
                str(each["vulnerability"]),
                f"{str(each['status']).replace('_', ' ')} in "
                f"{each.get('component') or each.get('product') or 'everything'}: "
                f"{str(each.get('justification') or 'no reason given').replace('_', ' ')}",
            )
            for each in map(as_mapping, as_list(facts["excuses"]))
        ]


def _latest(facts: Facts) -> datetime | None:
    instants = (stated_at(as_mapping(statement)) for statement in as_list(facts["excuses"]))
    return max(filter(None, instants), default=None)


def _listed(excuse: Excuse, author: str) -> Json:
    said = {
        "vulnerability": excuse.vulnerability,
        "status": excuse.status,
        "product": excuse.product,
        "component": excuse.component,
        "justification": excuse.justification,
        "said_at": excuse.said_at,
        "author": author,
    }
    shown: dict[str, Json] = {name: clip(value, _LONGEST) for name, value in said.items() if value}
    shown.setdefault("vulnerability", "")
    shown.setdefault("status", "")
    return {**shown, "aliases": [clip(each, _LONGEST) for each in excuse.aliases[:20]]}
