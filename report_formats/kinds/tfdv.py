"""Parser for TensorFlow Data Validation (`tensorflow/metadata`, anomalies.proto)."""

from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text
from report_formats.parsing.protobuf_json import get_fields, read_message
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

_MAX_LISTED: Final = 50
_DISTINCTIVE_FIELDS: Final = frozenset(
    {"anomaly_info", "dataset_anomaly_info", "anomaly_name_format", "drift_skew_info"}
)
_FIELDS: Final = _DISTINCTIVE_FIELDS | {"baseline", "data_missing"}


class TfdvAnomalies(Kind):
    """The `tfdv` evidence kind: how data differs from its schema, from TFX's ExampleValidator."""

    kind = "tfdv"
    version = "1"
    title = "TFDV anomalies"
    report = "TFDV report"
    hint = "TFX: data anomalies from TensorFlow Data Validation"
    facts = {
        "features": "number of features in the schema",
        "anomalies": "number of anomalies",
        "errors": "number of anomalies that are not warnings",
        "warnings": "number of anomalies with the severity WARNING",
        "failures": "the first 50 anomalies",
    }
    problem_nouns = {
        "anomalies": ("data anomaly", "data anomalies"),
        "errors": ("data error", "data errors"),
    }
    listed_problem = "anomalies"
    next_step = "Fix the data"
    presets = (
        Preset("data-valid", "The data has no anomalies except warnings", "evidence.errors == 0"),
        Preset("no-anomalies", "The data has no anomalies", "evidence.anomalies == 0"),
    )
    first_facts = ("anomalies", "errors", "warnings", "features")
    lists_failures = True
    columns = ("Feature", "Anomaly")
    adverse_facts = (AdverseFact("warnings", "Data anomalies with a warning"),)

    def looks_like(self, look: ReportPreview) -> bool:
        fields = get_fields(look.members)
        return fields.keys() <= _FIELDS and bool(
            fields.keys() & _DISTINCTIVE_FIELDS or "feature" in as_mapping(fields.get("baseline"))
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = read_message(stream, limit=limit, name="Anomalies", fields=_FIELDS)
        by_feature = as_mapping(report.get("anomaly_info"))
        anomalies = [(name, get_fields(anomaly)) for name, anomaly in by_feature.items()]
        if report.get("dataset_anomaly_info") is not None:
            anomalies.append(("(dataset)", get_fields(report["dataset_anomaly_info"])))
        anomalies.sort(key=lambda pair: (_is_warning(pair[1]), pair[0]))
        warnings = sum(_is_warning(anomaly) for _, anomaly in anomalies)
        errors = len(anomalies) - warnings
        features = len(as_list(as_mapping(report.get("baseline")).get("feature")))
        facts: dict[str, Json] = {
            "features": features,
            "anomalies": len(anomalies),
            "errors": errors,
            "warnings": warnings,
            "failures": [_describe(*anomaly) for anomaly in anomalies[:_MAX_LISTED]],
        }
        outcome = EvidenceOutcome.FAIL if errors else EvidenceOutcome.PASS
        summary = f"Errors: {errors}. Warnings: {warnings}. Features in the schema: {features}."
        if report.get("data_missing"):
            outcome, summary = EvidenceOutcome.INCONCLUSIVE, "There was no data to validate."
        elif not features:
            outcome, summary = EvidenceOutcome.INCONCLUSIVE, "The report has no schema features."
        # The schema's domains and the long descriptions quote values from the data.
        return Parsed(outcome, facts, summary, holds_secrets=True)


def _is_warning(anomaly: Facts) -> bool:
    return anomaly.get("severity") == "WARNING"


def _describe(name: str, anomaly: Facts) -> Json:
    label = "Warning" if _is_warning(anomaly) else "Error"
    return {
        "name": truncate_line(name, 200),
        "message": truncate_line(f"{label}: {get_text(anomaly, 'short_description')}", 300),
    }
