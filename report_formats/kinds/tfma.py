"""Parser for TensorFlow Model Analysis (`tensorflow/model-analysis`, validation_result.proto)."""

from base64 import b64decode
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, as_list
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, to_float
from report_formats.parsing.protobuf_json import get_fields, read_message
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

_MAX_LISTED: Final = 50
_FIELDS: Final = frozenset(
    {
        "validation_ok", "missing_thresholds", "metric_validations_per_slice", "missing_slices",
        "missing_cross_slices", "validation_details", "rubber_stamp",
    }
)  # fmt: skip


class TfmaValidation(Kind):
    """The `tfma` evidence kind: whether a model met the thresholds of TFX's Evaluator."""

    kind = "tfma"
    is_test = True
    version = "1"
    title = "TFMA validation"
    report = "TFMA validation"
    hint = "TFX: model validation by TensorFlow Model Analysis"
    facts = {
        "validation_ok": "whether TFMA accepted the model",
        "rubber_stamp": "whether change thresholds were ignored because there was no baseline model",
        "slices": "number of slices checked against thresholds",
        "failed": "number of thresholds that were not met",
        "missing_slices": "number of slices that have thresholds but no data",
        "failures": "the first 50 thresholds that were not met",
    }
    problem_nouns = {"failed": ("missed threshold", "missed thresholds")}
    next_step = "Improve the model"
    presets = (
        Preset(
            "model-validated",
            "The model passes TFMA validation, and no threshold is ignored",
            "evidence.validation_ok && !evidence.rubber_stamp",
        ),
        Preset(
            "first-model-validated",
            "The model passes TFMA validation, with or without a baseline",
            "evidence.validation_ok",
        ),
    )
    first_facts = ("validation_ok", "rubber_stamp", "slices", "failed")
    lists_failures = True
    columns = ("Metric", "Result")
    adverse_facts = (
        AdverseFact(
            "rubber_stamp", "Change thresholds were ignored, because there was no baseline model"
        ),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        return bool(look.members) and get_fields(look.members).keys() <= _FIELDS

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        result = read_message(stream, limit=limit, name="ValidationResult", fields=_FIELDS)
        failures = [
            (entry, get_fields(failure))
            for entry in map(get_fields, as_list(result.get("metric_validations_per_slice")))
            for failure in as_list(entry.get("failures"))
        ]
        details = as_list(get_fields(result.get("validation_details")).get("slicing_details"))
        slices = sum(
            int(to_float(get_fields(entry).get("num_matching_slices")) or 0) for entry in details
        )
        missing = sum(
            len(as_list(result.get(name))) for name in ("missing_slices", "missing_cross_slices")
        )
        is_ok = result.get("validation_ok") is True and not failures
        facts: dict[str, Json] = {
            "validation_ok": is_ok,
            "rubber_stamp": bool(result.get("rubber_stamp")),
            "slices": slices,
            "failed": len(failures),
            "missing_slices": missing,
            "failures": [_describe(*failure) for failure in failures[:_MAX_LISTED]],
        }
        outcome = EvidenceOutcome.INCONCLUSIVE
        if missing:
            summary = f"Slices with thresholds but no data: {missing}."
        elif result.get("missing_thresholds") or (is_ok and slices <= 0):
            summary = "No thresholds were checked."
        elif is_ok:
            outcome, summary = EvidenceOutcome.PASS, f"Validation passed. Slices checked: {slices}."
        else:
            outcome, summary = EvidenceOutcome.FAIL, "Validation failed."
        if failures:
            summary += f" Thresholds not met: {len(failures)}."
        if facts["rubber_stamp"]:
            summary += " There was no baseline model, so change thresholds were ignored."
        return Parsed(outcome, facts, summary)


def _describe(entry: Facts, failure: Facts) -> Json:
    key = get_fields(failure.get("metric_key"))
    metric = get_text(key, "name") + (" change" if key.get("is_diff") else "")
    columns = as_list(get_fields(entry.get("slice_key")).get("single_slice_keys"))
    where = ", ".join(_format_column(get_fields(column)) for column in columns)
    where = where or ("cross slice" if "cross_slice_key" in entry else "overall")
    value = to_float(get_fields(failure.get("metric_value")).get("double_value"))
    message = "Threshold not met" + ("." if value is None else f": {value:.4g}.")
    return {
        "name": truncate_line(f"{metric} ({where})", 200),
        "message": truncate_line(get_text(failure, "message") or message, 300),
    }


def _format_column(column: Facts) -> str:
    value = column.get("int64_value", column.get("float_value"))
    if value is None:
        try:
            value = b64decode(get_text(column, "bytes_value")).decode().replace("\0", "")
        except ValueError:
            value = get_text(column, "bytes_value")
    return f"{get_text(column, 'column')}={value}"
