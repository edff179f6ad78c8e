"""Prepare evidence for display: its facts by name, and its failures."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from operator import attrgetter
from typing import Any, Final

from django.db.models import Case, QuerySet, When
from django.urls import reverse
from django.utils import timezone
from django.utils.dateparse import parse_datetime

from catalog.models import ArtifactVersion
from releases.evidence.current_reports import get_effective_results, get_report_label
from releases.evidence.earlier_builds import is_adverse, load_release_reports, load_version_reports
from releases.evidence.prompt_evaluations import is_imported_evaluation
from releases.models import Evidence, Release
from report_formats.discovery import get_evidence_kind
from report_formats.kind import Row
from report_formats.outcomes import EvidenceOutcome

MAX_FACTS: Final = 60
MAX_REPORTS: Final = 60
MAX_REPLACED: Final = 20


@dataclass(frozen=True)
class ReportDisplay:
    """The context for ``components/evidence.html`` and the list of failures below it.

    Attributes:
        job: the job, suite, tool or file name that distinguishes it from other reports of its kind.
        is_rest: whether part of it was rerun later, so that only the rest counts and is shown.
        replaced_at: when a later report replaced it; None while it is current.
        files: the file names of a multi-file report.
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
    is_from_registry: bool
    is_unconfirmed: bool
    is_monitoring: bool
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


def build_report_display(evidence: Evidence) -> ReportDisplay:
    """Build the display form; ``added_by`` and ``replaced_by`` must be loaded."""
    kind = get_evidence_kind(evidence.kind)
    parsed = get_effective_results(evidence)
    is_unusable = parsed.outcome in {EvidenceOutcome.INCONCLUSIVE, EvidenceOutcome.ERROR}
    facts = [(name, format_fact_value(value)) for name, value in kind.shown(parsed.facts)]
    return ReportDisplay(
        id=evidence.pk,
        kind=evidence.kind,
        name=kind.title,
        job=evidence.name or evidence.file_name,
        outcome=parsed.outcome,
        summary=parsed.summary,
        sha256=f"sha256:{evidence.sha256}",
        received_at=evidence.added_at,
        received_from=evidence.added_by.display_name,
        is_manual=evidence.is_manual,
        is_from_registry=is_imported_evaluation(evidence),
        is_unconfirmed=not evidence.is_confirmed,
        is_monitoring=bool(evidence.is_monitoring),
        parser=f"{evidence.kind} parser {evidence.parser_version}",
        valid_until=evidence.valid_until,
        is_expired=evidence.valid_until is not None and evidence.valid_until <= timezone.now(),
        replaced_at=evidence.replaced_by.added_at if evidence.replaced_by else None,
        problem=parsed.summary if is_unusable else "",
        is_rest=evidence.remainder is not None,
        facts=facts[:MAX_FACTS],
        failures=kind.rows(parsed.facts),
        columns=kind.columns,
        files=[file["name"] for file in evidence.files],
        download_url=reverse("releases:evidence-raw", args=[evidence.pk])
        if evidence.is_kept
        else "",
        signatures=[
            {**signature, "at": parse_datetime(signature["at"]) if signature["at"] else None}
            for signature in evidence.signatures
        ],
    )


def build_evidence_context(rows: QuerySet[Evidence]) -> dict[str, Any]:
    """Return the template context for the evidence of one version or release; one query.

    `reports` are the current ones, failures first; `replaced` are the earlier ones.
    """
    passed = Case(When(outcome=EvidenceOutcome.PASS, then=1), default=0)
    current_rows = rows.filter(replaced_by=None).order_by(passed, "-id")[: MAX_REPORTS + 1]
    replaced_rows = rows.exclude(replaced_by=None).order_by("-id")[:MAX_REPLACED]
    queryset = Evidence.objects.filter(
        pk__in=current_rows.values("pk").union(replaced_rows.values("pk"))
    )
    evidence_rows = list(queryset.select_related("added_by", "replaced_by").order_by(passed, "-id"))
    current = [report for report in evidence_rows if report.replaced_by is None]
    replaced = sorted(set(evidence_rows) - set(current), key=attrgetter("pk"), reverse=True)
    return {
        "reports": sorted(
            (build_report_display(report) for report in current[:MAX_REPORTS]),
            key=lambda report: report.outcome == EvidenceOutcome.PASS,
        ),
        "has_more_reports": len(current) > MAX_REPORTS,
        "replaced": [build_report_display(report) for report in replaced],
    }


def list_earlier_failures(subject: ArtifactVersion | Release) -> list[ReportDisplay]:
    """Return the adverse reports of the earlier builds of a label, newest first."""
    reports = (
        load_release_reports(subject)
        if isinstance(subject, Release)
        else load_version_reports(subject)
    )
    failed = [row for row in reports if row.outcome != EvidenceOutcome.PASS or is_adverse(row)]
    return [
        replace(build_report_display(row), job=f"{row.about}: {row.name or row.file_name}")
        for row in reversed(failed[-MAX_REPLACED:])
    ]


def describe_replaced(evidence: Evidence) -> str:
    """Return a sentence that names the reports this one replaced; empty if it replaced none."""
    replaced = Evidence.objects.filter(replaced_by=evidence).order_by("pk")[:MAX_REPLACED]
    labels = [
        f"{report.file_name or get_report_label(report)} ({report.outcome})" for report in replaced
    ]
    return f"Replaces {', '.join(labels)}." if labels else ""


def get_kind_title(kind: str) -> str:
    return get_evidence_kind(kind).title


def format_facts(facts: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield ``(name, value)``, nested names joined by dots; lists are shown elsewhere."""
    for name, value in facts.items():
        if isinstance(value, Mapping):
            yield from format_facts(value, f"{prefix}{name}.")
        elif not isinstance(value, list) and name != "schema":
            yield f"{prefix}{name}".replace("_", " "), format_fact_value(value)


def format_fact_value(value: object) -> str:
    """Format numbers with at most four decimal places, and booleans as yes or no."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{value:.4f}".rstrip("0").rstrip(".")
    return str(value)
