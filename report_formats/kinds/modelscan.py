"""Parser for modelscan's JSON report (`protectai/modelscan`, modelscan.py and settings.py)."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.model_files import NO_FILE_LIST, format_paths
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_LISTED: Final = 50
_SEVERITIES: Final = ("critical", "high", "medium", "low")
_SUFFIXES_TO_SCAN: Final = (
    ".pkl", ".pickle", ".joblib", ".dill", ".dat", ".data", ".bin", ".pt", ".pth", ".ckpt",
    ".npy", ".npz", ".h5", ".keras", "saved_model.pb",
    # Pickles that modelscan skips unless its settings list them.
    ".cloudpickle", ".pk", ".pck", ".pcl", ".p", ".sav", ".pdparams", ".statsmodels", ".pr",
    ".pkl.gz", ".pkl.bz2", ".pkl.xz", ".pickle.gz", ".joblib.gz", ".pth.tar",
)  # fmt: skip
"""Files that can run code when they are loaded."""


class ModelScan(Kind):
    """The `modelscan` evidence kind: unsafe code in a model's files."""

    kind = "modelscan"
    version = "1"
    title = "Model scan"
    report = "model scan"
    hint = "Model scan: unsafe code in model files (modelscan)"
    facts = {
        "issues": "number of unsafe operators found",
        **{severity: f"number of {severity} issues" for severity in _SEVERITIES},
        "scanned": "number of scanned files",
        "unscanned": "number of the version's pickles and similar files that were not scanned",
        "errors": "number of scanner errors",
        "failures": "the first 50 issues and errors",
    }
    problem_nouns = {
        "issues": ("unsafe operator", "unsafe operators"),
        "critical": ("critical issue", "critical issues"),
        "high": ("high-severity issue", "high-severity issues"),
    }
    listed_problem = "issues"
    next_step = "Remove the unsafe code"
    presets = (
        Preset("model-scan", "The model's files contain no unsafe code", "evidence.issues == 0"),
        Preset(
            "model-scan-severe",
            "The model scan has no critical or high issues",
            "evidence.critical == 0 && evidence.high == 0",
        ),
    )
    first_facts = ("issues", *_SEVERITIES, "scanned", "unscanned", "errors")
    lists_failures = True
    columns = ("File", "Problem")
    compares_files = True
    adverse_facts = (AdverseFact("unscanned", "Model files that were not scanned"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return bool(get_text(look.document, "summary", "modelscan_version"))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        summary = as_mapping(report.get("summary"))
        has_lists = all(isinstance(report.get(name), list) for name in ("issues", "errors"))
        if not get_text(summary, "modelscan_version") or not has_lists:
            raise EvidenceRejected(
                "The file is not a modelscan report. Generate one with "
                "modelscan -p FOLDER -r json -o modelscan.json."
            )
        issues = sorted(iter_objects(report["issues"]), key=_rank)
        if to_float(summary.get("total_issues")) != len(issues):
            raise EvidenceRejected(
                "The report's total_issues differs from the issues it lists. Upload it unedited."
            )
        errors = list(iter_objects(report["errors"]))
        counts = Counter(map(_rank, issues))
        names = get_text_list(as_mapping(summary.get("scanned")).get("scanned_files"))
        # A member of an archive, such as a PyTorch checkpoint, is named `model.pt:archive/data.pkl`.
        scanned = {name.replace("\\", "/").partition(":")[0] for name in names}
        facts: dict[str, Json] = {
            "issues": len(issues),
            **{severity: counts[rank] for rank, severity in enumerate(_SEVERITIES)},
            "scanned": len(scanned),
            "errors": len(errors),
            "failures": [_describe(entry) for entry in [*issues, *errors][:_MAX_LISTED]],
        }
        outcome = EvidenceOutcome.FAIL if issues else EvidenceOutcome.PASS
        text = f"Issues: {len(issues)}. Files scanned: {len(scanned)}."
        if errors:
            outcome = EvidenceOutcome.INCONCLUSIVE
            text += f" The scan is incomplete. Errors: {len(errors)}."
        elif not scanned:
            outcome, text = EvidenceOutcome.INCONCLUSIVE, "No files were scanned."
        return Parsed(outcome, facts, text, model_files=dict.fromkeys(scanned, ""))

    def compare_files(self, parsed: Parsed, files: Mapping[str, str]) -> Parsed:
        """Make the scan inconclusive unless it covers the version's pickles, and no other files."""
        unscanned = [
            path
            for path in files
            if path.lower().endswith(_SUFFIXES_TO_SCAN) and path not in parsed.model_files
        ]
        if files:
            parsed = replace(parsed, facts={**parsed.facts, "unscanned": len(unscanned)})
        if gaps := list(_describe_gaps(parsed, files, unscanned)):
            summary = " ".join([parsed.summary, *gaps])
            return replace(parsed, outcome=EvidenceOutcome.INCONCLUSIVE, summary=summary)
        return parsed


def _describe_gaps(
    parsed: Parsed, files: Mapping[str, str], unscanned: Sequence[str]
) -> Iterator[str]:
    if not files:
        yield NO_FILE_LIST
        return
    if unscanned:
        yield f"Not scanned: {format_paths(unscanned)}."
    if foreign := parsed.model_files.keys() - files.keys():
        yield f"Not files of this version: {format_paths(foreign)}. Scan the model's own folder."


def _rank(issue: Facts) -> int:
    """Return the index of the issue's severity. An unknown severity counts as critical."""
    severity = get_text(issue, "severity").lower()
    return _SEVERITIES.index(severity) if severity in _SEVERITIES else 0


def _describe(entry: Facts) -> Json:
    label = get_text(entry, "severity").capitalize() or "Error"
    return {
        "name": truncate_line(get_text(entry, "source"), 200),
        "message": truncate_line(f"{label}: {get_text(entry, 'description')}", 300),
    }
