"""Parser for `gatehouse.metrics/v1`: a JSON object of named numbers, strings and booleans."""

from collections.abc import Mapping
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.metric_names import normalize_metric_name
from report_formats.kind import Kind
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_json
from report_formats.port import Facts, Parsed
from report_formats.readers.coverage.detection import COVERAGE_KIND_HINT, is_coverage_report
from report_formats.sniffing import ReportPreview

type _Facts = dict[str, Json]
REPORT_SCHEMA_ID: Final = "gatehouse.metrics/v1"
MAX_REPORT_BYTES: Final = 1024 * 1024
MAX_DEPTH: Final = 5
MAX_VALUES: Final = 1000
MAX_STRING_LENGTH: Final = 1000
_MAX_NAMES_IN_SUMMARY: Final = 5


class MetricsParser(Kind):
    """The `metrics` evidence kind. The facts are the uploaded object with normalized names."""

    kind = "metrics"
    is_test = True
    version = "2"
    title = "Metrics"
    report = "metrics report"
    hint = "Metrics: a JSON object of numbers, such as coverage or a model's scores"
    facts_for_rules = frozenset({"schema"})

    def looks_like(self, look: ReportPreview) -> bool:
        """Match only on an explicit `schema`, because any JSON object could be a metrics report."""
        return look.members.get("schema") == REPORT_SCHEMA_ID

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        try:
            document = read_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        except EvidenceRejected:
            if is_coverage_report(stream):
                raise EvidenceRejected(COVERAGE_KIND_HINT) from None
            raise
        if not isinstance(document, Mapping):
            raise EvidenceRejected("A metrics report must be a JSON object of names and values.")
        if document.get("schema", REPORT_SCHEMA_ID) != REPORT_SCHEMA_ID:
            raise EvidenceRejected(f"The metrics report's schema must be {REPORT_SCHEMA_ID}.")
        names: list[str] = []
        facts = _build_facts(document, (), names)
        if "schema" in facts:
            names.remove("schema")
        if not names:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE, facts, "The metrics report contains no values."
            )
        return Parsed(EvidenceOutcome.PASS, facts, _format_summary(names))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of all facts except strings, which only describe the measurement."""
        return frozenset(name for name, value in facts.items() if not isinstance(value, str))


def _build_facts(
    metrics: Mapping[str, Json], parent_path: tuple[str, ...], names: list[str]
) -> _Facts:
    """Return the object with normalized names, and append each value's dotted name to `names`."""
    if len(parent_path) >= MAX_DEPTH:
        raise EvidenceRejected(
            f"{'.'.join(parent_path)} is nested too deeply. Metrics can have at most {MAX_DEPTH} levels."
        )
    facts: _Facts = {}
    for raw_name, value in metrics.items():
        name = normalize_metric_name(raw_name)
        if name in facts:
            raise EvidenceRejected(
                f"The metric {truncate_line(raw_name, 60)} is normalized to {name}, which another metric "
                "already uses. Rename one of them."
            )
        facts[name] = _parse_value((*parent_path, name), value, names)
        if len(names) > MAX_VALUES:
            raise EvidenceRejected(f"The report has more than {MAX_VALUES} metric values.")
    return facts


def _parse_value(path: tuple[str, ...], value: Json, names: list[str]) -> Json:
    dotted_name = ".".join(path)
    match value:
        case Mapping():
            return _build_facts(value, path, names)
        case None:
            raise EvidenceRejected(f"{dotted_name} is null. Remove it or give it a value.")
        case str() if len(value) > MAX_STRING_LENGTH:
            raise EvidenceRejected(f"{dotted_name} is longer than {MAX_STRING_LENGTH} characters.")
        case str() | bool() | int() | float():
            names.append(dotted_name)
            return value
        case _:
            raise EvidenceRejected(
                f"{dotted_name} is a list. Metrics must be numbers, strings or booleans."
            )


def _format_summary(names: list[str]) -> str:
    name_list = ", ".join(names[:_MAX_NAMES_IN_SUMMARY])
    more = (
        f" and {len(names) - _MAX_NAMES_IN_SUMMARY} more"
        if len(names) > _MAX_NAMES_IN_SUMMARY
        else ""
    )
    count = "1 value" if len(names) == 1 else f"{len(names)} values"
    return f"{count}: {truncate_line(name_list, 400)}{more}."
