"""Parser for `dvc.lock`, which records the digests of each pipeline stage's inputs and outputs.

A lock file has no timestamp or commit; it describes the last run of each stage. If one stage read a
different version of a file than another stage produced, the lock file is inconsistent and the
outcome is `fail`.
"""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.dataset_kind import DatasetKind
from report_formats.errors import EvidenceRejected
from report_formats.facts.dataset_versions import DIGEST_STRENGTHS, NONE, get_weakest_strength
from report_formats.kind import AdverseFact
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_yaml import YamlNode, read_yaml
from report_formats.port import Parsed
from report_formats.readers.dvc_items import (
    LockEntry,
    add_dataset_paths,
    iter_mappings,
    parse_lock_entry,
    require_mapping,
)
from report_formats.sniffing import ReportPreview

LOCK_FILE_SCHEMA_VERSION: Final = "2.0"
MAX_REPORT_BYTES: Final = 2 * 1024 * 1024
MAX_STAGES: Final = 500
MAX_ENTRIES: Final = 2000
_MAX_NAMES_IN_SUMMARY: Final = 5
_SCHEMA_LINE_PATTERN: Final = re.compile(r"""^schema:\s*["']?2""", re.MULTILINE)
# Extensions of dependencies that are code rather than data.
_CODE_EXTENSIONS: Final = frozenset(
    {".py", ".ipynb", ".r", ".rmd", ".jl", ".sh", ".sql", ".scala", ".java", ".toml", ".cfg", ".yml", ".yaml"}
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class _Stage:
    name: str
    inputs: tuple[LockEntry, ...]
    outputs: tuple[LockEntry, ...]


class DvcParser(DatasetKind):
    """The `dvc` evidence kind.

    Each entry of the `datasets` fact has `name`, `digest`, `algorithm`, `strength`,
    `cryptographic`, `role` (`source`, or `made` for a stage output), `made_by` and `read_by`. It
    also has `size` and `files` if the lock file provides them.
    """

    kind = "dvc"
    version = "1"
    title = "DVC lock file"
    report = "dvc.lock"
    hint = "dvc.lock: inputs and outputs of the stages of a DVC pipeline"
    facts = {
        "datasets": "the datasets, each with name, digest and strength",
        "total": "number of datasets",
        "strong": "number of datasets with a strong digest",
        "weak": "number of datasets with a weak digest",
        "none": "number of datasets without a digest",
        "weakest": "the lowest digest strength",
        "schema": "the lock file's schema version",
        "stages": "the pipeline stages, with their inputs and outputs",
        "code": "dependencies that are source code",
        "results": "outputs that no stage reads",
        "stale": "files that a stage read in a different version than was produced",
    }
    adverse_facts = (AdverseFact("none", "Datasets without a digest"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return bool(_SCHEMA_LINE_PATTERN.search(look.begins)) and "stages:" in look.begins

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_yaml(stream, limit=min(limit, MAX_REPORT_BYTES))
        stages = _parse_stages(document)
        named_datasets = _parse_named_datasets(document)
        outputs = {item.path: item for stage in stages for item in stage.outputs}
        inputs = _collect_inputs(stages, named_datasets)
        made_by, read_by = _group_stages_by_path(stages)
        datasets = [
            item.facts()
            | {
                "role": "made" if path in outputs else "source",
                "made_by": list(made_by[path]),
                "read_by": list(read_by[path]),
            }
            for path, item in inputs.items()
            if not _is_code(item, outputs)
        ]
        stale = sorted(
            path
            for path, item in inputs.items()
            if path in outputs and outputs[path].digest != item.digest
        )
        strengths = [str(entry["strength"]) for entry in datasets]
        facts: dict[str, Json] = {
            "schema": LOCK_FILE_SCHEMA_VERSION,
            "datasets": list(datasets),
            "total": len(datasets),
            **{strength: strengths.count(strength) for strength in DIGEST_STRENGTHS},
            "weakest": get_weakest_strength(strengths),
            "stages": [_build_stage_facts(stage) for stage in stages],
            "code": [item.facts() for item in inputs.values() if _is_code(item, outputs)],
            "results": [item.facts() for path, item in outputs.items() if path not in inputs],
            "stale": list(stale),
        }
        return Parsed(
            _evaluate_outcome(datasets, stale), facts, _format_summary(datasets, stages, stale)
        )


def _evaluate_outcome(
    datasets: Sequence[Mapping[str, Json]], stale: Sequence[str]
) -> EvidenceOutcome:
    """Return the outcome. Digest strength does not affect it, because policies decide on that."""
    if stale:
        return EvidenceOutcome.FAIL
    return EvidenceOutcome.PASS if datasets else EvidenceOutcome.INCONCLUSIVE


def _format_summary(
    datasets: Sequence[Mapping[str, Json]], stages: Sequence[_Stage], stale: Sequence[str]
) -> str:
    if stale:
        paths = ", ".join(truncate_line(path, 60) for path in stale[:_MAX_NAMES_IN_SUMMARY])
        return (
            f"A stage read a different version of {paths} than the pipeline produced, because the "
            "stages ran at different times. Run dvc repro and retrain the model."
        )
    if not datasets:
        return "The lock file lists no data dependencies."
    count = "1 dataset" if len(datasets) == 1 else f"{len(datasets)} datasets"
    sources = sum(entry["role"] == "source" for entry in datasets)
    stage_count = "1 stage" if len(stages) == 1 else f"{len(stages)} stages"
    summary = f"{count}, {sources} of them from outside the pipeline, in {stage_count}."
    without_digest = [str(entry["name"]) for entry in datasets if entry["strength"] == NONE]
    if without_digest:
        names = ", ".join(
            truncate_line(name, 60) for name in without_digest[:_MAX_NAMES_IN_SUMMARY]
        )
        return f"{summary} No digest is recorded for {names}."
    return summary


def _parse_stages(document: YamlNode) -> list[_Stage]:
    _require_lock_file(document)
    entries = require_mapping(document, "stages", "The lock file")
    if len(entries) > MAX_STAGES:
        raise EvidenceRejected(f"The lock file has more than {MAX_STAGES} stages.")
    stages = [_parse_stage(name, fields) for name, fields in entries.items()]
    if sum(len(stage.inputs) + len(stage.outputs) for stage in stages) > MAX_ENTRIES:
        raise EvidenceRejected(
            f"The lock file has more than {MAX_ENTRIES} dependencies and outputs."
        )
    return stages


def _require_lock_file(document: YamlNode) -> None:
    if not isinstance(document, Mapping):
        raise EvidenceRejected(
            "The file is not a dvc.lock. Expected a mapping with schema: '2.0' and stages."
        )
    if "stages" not in document and "outs" in document:
        raise EvidenceRejected(
            "This is a .dvc file, which describes a single dataset. Upload the pipeline's "
            "dvc.lock, or list the data in a gatehouse.datasets/v1 report."
        )
    if "schema" not in document and "stages" in document:
        raise EvidenceRejected(
            "The file has stages but no schema, so it looks like dvc.yaml. Upload dvc.lock, "
            "which records the digests of inputs and outputs."
        )
    schema = document.get("schema")
    if schema != LOCK_FILE_SCHEMA_VERSION:
        actual = truncate_line(schema, 20) if isinstance(schema, str) else "missing"
        raise EvidenceRejected(
            f"The lock file's schema is {actual}. Expected '{LOCK_FILE_SCHEMA_VERSION}', "
            "which DVC 2.0 and later write."
        )


def _parse_stage(name: str, fields: YamlNode) -> _Stage:
    label = f"The stage {truncate_line(name, 60)}"
    if not isinstance(fields, Mapping) or "cmd" not in fields:
        raise EvidenceRejected(f"{label} has no cmd. Every stage in a dvc.lock must have one.")
    return _Stage(
        name=truncate_line(name, 200),
        inputs=tuple(
            parse_lock_entry(entry, label) for entry in iter_mappings(fields, "deps", label)
        ),
        outputs=tuple(
            parse_lock_entry(entry, label) for entry in iter_mappings(fields, "outs", label)
        ),
    )


def _parse_named_datasets(document: YamlNode) -> dict[str, LockEntry]:
    """Return the named datasets (`dvc ds add`) by the path that stages use to refer to them."""
    if not isinstance(document, Mapping):
        return {}
    return {
        item.path: item
        for item in (
            parse_lock_entry(entry, "A dataset")
            for entry in add_dataset_paths(iter_mappings(document, "datasets", "The lock file"))
        )
    }


def _collect_inputs(
    stages: Sequence[_Stage], named_datasets: Mapping[str, LockEntry]
) -> dict[str, LockEntry]:
    """Return all stage inputs by path. A named dataset gets its digest from its own entry."""
    inputs = {item.path: item for stage in stages for item in stage.inputs}
    return {
        path: named_datasets[path] if path in named_datasets and not item.digest else item
        for path, item in inputs.items()
    }


def _is_code(item: LockEntry, outputs: Mapping[str, LockEntry]) -> bool:
    return item.path not in outputs and PurePosixPath(item.path).suffix.lower() in _CODE_EXTENSIONS


def _group_stages_by_path(
    stages: Sequence[_Stage],
) -> tuple[Mapping[str, Sequence[str]], Mapping[str, Sequence[str]]]:
    """Return the names of the producing stages and of the consuming stages, each by path."""
    made_by: dict[str, list[str]] = defaultdict(list)
    read_by: dict[str, list[str]] = defaultdict(list)
    for stage in stages:
        for items, names in ((stage.outputs, made_by), (stage.inputs, read_by)):
            for path in dict.fromkeys(item.path for item in items):
                names[path].append(stage.name)
    return made_by, read_by


def _build_stage_facts(stage: _Stage) -> dict[str, Json]:
    return {
        "name": stage.name,
        "reads": [item.path for item in stage.inputs],
        "makes": [item.path for item in stage.outputs],
    }
