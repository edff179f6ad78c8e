"""Evidence as people read it: its facts by name, and what went wrong in it."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from operator import attrgetter
from typing import Any, Final

from django.db.models import Case, QuerySet, When
from django.urls import reverse
from django.utils import timezone
from django.utils.dateparse import parse_datetime

from releases.models import Evidence
from releases.outcomes import EvidenceOutcome
from releases.parsers.kind import Row
from releases.parsers.known import kind_named
from releases.standing_reports import label_of, said_by

MOST_FACTS: Final = 60
MOST_REPORTS: Final = 60
MOST_REPLACED: Final = 20


@dataclass(frozen=True)
class Report:
    """What ``components/evidence.html`` draws, and the failures below it.

    Attributes:
        job: what tells it from others of its kind: the name of a job, a suite, a tool or a file.
        is_rest: whether a part of it ran again later, so that only the rest counts and is shown.
        replaced_at: since when a later report counts instead; None while it counts.
        files: names of the files it was sent as, if they were several.
    """

    id: int
    kind: str
    name: str
    job: str
    outcome: str
    summary: str
    sha256: str
    received_at: datetime
    received_from: str
    is_manual: bool
    parser: str
    valid_until: datetime | None
    is_expired: bool
    replaced_at: datetime | None
    problem: str
    is_rest: bool
    facts: list[tuple[str, str]]
    failures: Sequence[Row]
    columns: tuple[str, str]
    files: list[str]
    download_url: str
    signatures: Sequence[Mapping[str, Any]] = ()


def report_of(evidence: Evidence) -> Report:
    """Return the report; ``added_by`` and ``replaced_by`` must be selected along."""
    kind = kind_named(evidence.kind)
    said = said_by(evidence)
    unclear = said.outcome in {EvidenceOutcome.INCONCLUSIVE, EvidenceOutcome.ERROR}
    facts = [(name, value_in_words(value)) for name, value in kind.shown(said.facts)]
    return Report(
        id=evidence.pk,
        kind=evidence.kind,
        name=kind.title,
        job=evidence.name or evidence.file_name,
        outcome=said.outcome,
        summary=said.summary,
        sha256=f"sha256:{evidence.sha256}",
        received_at=evidence.added_at,
        received_from=evidence.added_by.display_name,
        is_manual=evidence.added_by.is_person,
        parser=f"{evidence.kind} parser {evidence.parser_version}",
        valid_until=evidence.valid_until,
        is_expired=evidence.valid_until is not None and evidence.valid_until <= timezone.now(),
        replaced_at=evidence.replaced_by.added_at if evidence.replaced_by else None,
        problem=said.summary if unclear else "",
        is_rest=evidence.remainder is not None,
        facts=facts[:MOST_FACTS],
        failures=kind.rows(said.facts),
        columns=kind.columns,
        files=[each["name"] for each in evidence.files],
        download_url=reverse("releases:evidence-raw", args=[evidence.pk])
        if evidence.is_kept
        else "",
        signatures=[
            {**each, "at": parse_datetime(each["at"]) if each["at"] else None}
            for each in evidence.signatures
        ],
    )


def reports_about(rows: QuerySet[Evidence]) -> dict[str, Any]:
    """Return what a page shows of the evidence about one thing; one query.

    `reports` are those that count, with what did not pass on top; `replaced` those that counted before.
    """
    passed = Case(When(outcome=EvidenceOutcome.PASS, then=1), default=0)
    first = rows.filter(replaced_by=None).order_by(passed, "-id")[: MOST_REPORTS + 1]
    before = rows.exclude(replaced_by=None).order_by("-id")[:MOST_REPLACED]
    shown = Evidence.objects.filter(pk__in=first.values("pk").union(before.values("pk")))
    found = list(shown.select_related("added_by", "replaced_by").order_by(passed, "-id"))
    counting = [each for each in found if each.replaced_by is None]
    replaced = sorted(set(found) - set(counting), key=attrgetter("pk"), reverse=True)
    return {
        "reports": sorted(
            (report_of(each) for each in counting[:MOST_REPORTS]),
            key=lambda each: each.outcome == EvidenceOutcome.PASS,
        ),
        "has_more_reports": len(counting) > MOST_REPORTS,
        "replaced": [report_of(each) for each in replaced],
    }


def describe_replaced(evidence: Evidence) -> str:
    """Return a sentence that names the reports this one replaced; empty if it replaced none."""
    replaced = Evidence.objects.filter(replaced_by=evidence).order_by("pk")[:MOST_REPLACED]
    labels = [f"{report.file_name or label_of(report)} ({report.outcome})" for report in replaced]
    return f"Replaces {', '.join(labels)}." if labels else ""


def name_of(kind: str) -> str:
    """Return what people call a kind of evidence."""
    return kind_named(kind).title


def facts_in_words(facts: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield ``(name, value)``, nested names joined by dots; lists are shown elsewhere."""
    for name, value in facts.items():
        if isinstance(value, Mapping):
            yield from facts_in_words(value, f"{prefix}{name}.")
        elif not isinstance(value, list) and name != "schema":
            yield f"{prefix}{name}".replace("_", " "), value_in_words(value)


def value_in_words(value: object) -> str:
    """Return one value: numbers with at most four places, truth as yes and no."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{value:.4f}".rstrip("0").rstrip(".")
    return str(value)
