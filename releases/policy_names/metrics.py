"""Check the names of metrics, slices, attributes and datasets against recent measurements."""

from contextlib import suppress
from fnmatch import fnmatchcase

from common.text_lists import join_first
from releases.gates.measurements import SYNONYMS, MetricMeasurement
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_names.result import NameCheck, suggest_spelling
from releases.policy_names.terms import Term, TermKind
from report_formats.errors import EvidenceRejected
from report_formats.facts.metric_names import normalize_metric_name


def check_measured_name(term: Term, builds: RecentBuilds) -> NameCheck:
    newest: dict[str, MetricMeasurement] = {}
    for row in builds.iter_measurements(term.selector):
        for name in filter(None, _list_names(term.kind, row)):
            newest.setdefault(name, row)
    if matches := [_describe(term, name, row) for name, row in newest.items() if _is(term, name)]:
        return NameCheck(term, matches)
    if not newest:
        return NameCheck(term)
    advice = suggest_spelling(term.value, newest) or f" They have {join_first(sorted(newest))}."
    noun = TermKind.METRIC if term.kind is TermKind.REPORTED_METRIC else term.kind
    return NameCheck(term, problem=f"No recent version has the {noun} {term.value}.{advice}")


def _list_names(kind: TermKind, row: MetricMeasurement) -> tuple[str, ...]:
    if kind is TermKind.DATASET:
        return row.dataset_name, row.dataset
    if kind is TermKind.SLICE:
        return (row.slice,)
    if kind is TermKind.ATTRIBUTE:
        return (row.slice.partition("=")[0],)
    if kind is TermKind.REPORTED_METRIC and row.is_from_registry:
        with suppress(EvidenceRejected):
            return (normalize_metric_name(row.metric),)
    return (row.metric,)


def _is(term: Term, name: str) -> bool:
    if term.kind is TermKind.SLICE:
        return name == term.value or fnmatchcase(name, term.value)
    return name == term.value or (term.kind is TermKind.METRIC and name == SYNONYMS.get(term.value))


def _describe(term: Term, name: str, row: MetricMeasurement) -> str:
    """A metric's value shows the scale that its limits need."""
    is_metric = term.kind in {TermKind.METRIC, TermKind.REPORTED_METRIC}
    return (
        f"{name} (latest: {float(row.value):.6g})" if is_metric and row.value is not None else name
    )
