"""The pack's PDF report: tagged PDF/A-2a and PDF/UA-1, reproducible byte for byte."""

import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import orjson

from assurance.packs.completeness import CompletenessStatement
from assurance.packs.control import describe_control
from assurance.packs.model_record.files import ModelRecord
from assurance.packs.model_record.layout import iter_model_blocks
from assurance.packs.model_record.opening_layout import ReportOpening
from assurance.packs.printable_text import escape_missing_glyphs, replace_unprintable_names
from assurance.packs.samples import SampledChange
from assurance.packs.scope import PackMode, PackScope
from assurance.packs.timestamps import (
    PREVIOUS_CHECKPOINTS_DIR,
    TIMESTAMP_ROOTS_PATH,
    describe_timestamp,
)

_TEMPLATE: Final = Path(__file__).with_name("report.typ")
_MAX_SAMPLES: Final = 50
"""Samples in the report. The others have a summary in their own folder."""

_MAX_TEXT_LENGTH: Final = 600

REPORT_LIMITATIONS: Final = (
    "Changes made outside Gatehouse are listed only where and while Gatehouse was watching.",
    (
        "The log proves that no entry was changed, removed or inserted later, but not that "
        "each entry was accurate when it was recorded."
    ),
    (
        "Authors, code reviews and independence come from the Gatehouse database. The log cannot "
        "prove them, because names are personal data and are not in its entries."
    ),
)
PARTIAL_LOG_LIMITATION: Final = (
    "Completeness of the lists relies on stream sequence numbers and the counts above. A pack in "
    "full mode lets anyone recompute the lists."
)
NO_TIMESTAMP_LIMITATION: Final = (
    "The pack has no trusted timestamp, so it does not prove the age of the log."
)
_STEPS: Final = (
    (
        "Verify everything with the verifier script, obtained from a trusted source:",
        "python3 gatehouse_verify.py PACK.zip --log-key KEY --signers FILE",
    ),
    ("Verify the file hashes:", "sha256sum --check MANIFEST.sha256"),
    (
        "Verify the checkpoint signature:",
        (
            "openssl pkeyutl -verify -pubin -inkey log.pem -rawin \\\n"
            "  -in log/checkpoint.body -sigfile log/checkpoint.sig"
        ),
    ),
    ("See README.txt to verify the manifest signature, individual entries and the log key.", ""),
)
_STAMP_STEP: Final = (
    "Verify the timestamp, using the authority's certificates from a trusted source:",
    (
        f"openssl ts -verify -CAfile {TIMESTAMP_ROOTS_PATH} \\\n"
        f"  -data {PREVIOUS_CHECKPOINTS_DIR}/%s/checkpoint.body \\\n"
        f"  -in {PREVIOUS_CHECKPOINTS_DIR}/%s/checkpoint.tsr"
    ),
)


def render_pack_report(
    metadata: dict[str, Any],
    scope: PackScope,
    statement: CompletenessStatement,
    samples: Sequence[SampledChange],
    model: ModelRecord | None = None,
    usernames: Mapping[str, str] = {},
    *,
    opening: ReportOpening | None = None,
) -> bytes:
    import typst  # noqa: PLC0415 -- a large library that only this function needs

    changes, samples, model = replace_unprintable_names(
        [statement.changes, samples, model], usernames
    )
    data = _build_report_data(metadata, scope, replace(statement, changes=changes), samples)
    document = _escape_recursively(
        data
        | {
            "model": list(iter_model_blocks(model)) if model else [],
            "opening": opening.blocks if opening else [],
        }
    ) | {"steps": data["steps"]}  # commands keep their line breaks
    with tempfile.TemporaryDirectory(prefix="gatehouse-report-") as folder:
        directory = Path(folder)
        (directory / "report.json").write_bytes(orjson.dumps(document))
        (directory / "report.typ").write_bytes(_TEMPLATE.read_bytes())
        for name, content in opening.images.items() if opening else ():
            (directory / name).write_bytes(content)
        pdf: bytes = typst.compile(
            str(directory / "report.typ"),
            root=folder,
            format="pdf",
            pdf_standards=["a-2a", "ua-1"],
            ignore_system_fonts=True,
        )
    return pdf


def _escape_recursively(value: Any) -> Any:
    if isinstance(value, str):
        return escape_missing_glyphs(value)
    if isinstance(value, dict):
        return {key: _escape_recursively(inner) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [_escape_recursively(inner) for inner in value]
    return value


def _build_report_data(
    metadata: dict[str, Any],
    scope: PackScope,
    statement: CompletenessStatement,
    samples: Sequence[SampledChange],
) -> dict[str, Any]:
    at = datetime.fromisoformat(metadata["requested_at"])
    log, stamps = metadata["log"], metadata["time_stamps"]
    return {
        "title": f"Model record: {scope.model}"
        if scope.model
        else f"Evidence pack {metadata['pack']}",
        "date": [at.year, at.month, at.day],
        "origin": log["origin"],
        "size": str(log["size"]),
        "root": log["root"],
        "sentence": f"{scope.sentence[0].upper()}{scope.sentence[1:]}.",
        "facts": [
            ["Requested", f"{at:%Y-%m-%d %H:%M} UTC by {metadata['requested_by']}"],
            ["Purpose", scope.purpose or "Not specified"],
            ["Log", log["origin"]],
            ["Entries", f"{log['size']}, root hash {log['root']}"],
            *(["Timestamp", describe_timestamp(stamp)] for stamp in stamps),
        ],
        "exceptions": len(statement.exceptions),
        "compared": [
            [item.check, str(item.expected), str(item.actual), item.result]
            for item in statement.compared
        ],
        "changes": statement.changes.document,
        "control": describe_control(statement.control),
        "files": [[item.path, item.title, str(item.rows)] for item in statement.in_reading_order],
        "samples_sentence": _describe_sampling(scope, len(samples)),
        "samples": [_format_sample(sample) for sample in samples[:_MAX_SAMPLES]],
        "steps": [*_STEPS[:-1], *_build_timestamp_steps(stamps), _STEPS[-1]],
        "limits": [
            *REPORT_LIMITATIONS,
            *(() if scope.mode == PackMode.FULL else (PARTIAL_LOG_LIMITATION,)),
            *(() if stamps else (NO_TIMESTAMP_LIMITATION,)),
        ],
    }


def _build_timestamp_steps(stamps: Sequence[Mapping[str, Any]]) -> list[tuple[str, str]]:
    title, command = _STAMP_STEP
    return [(title, command.replace("%s", str(stamp["size"]))) for stamp in stamps]


def _describe_sampling(scope: PackScope, number: int) -> str:
    more = f" The first {_MAX_SAMPLES} are shown here." if number > _MAX_SAMPLES else ""
    if scope.sampled is not None:
        return f"The requester of the pack selected {number} changes.{more}"
    return (
        f"{number} changes were sampled: those with the lowest SHA-256 of the root hash and the "
        f"change's label. The root hash could not be known until all events were recorded.{more}"
    )


def _format_sample(sample: SampledChange) -> dict[str, Any]:
    change = sample.change
    return {
        "title": f"{change.label}: {change.release} to {change.environment} in {change.project}",
        "facts": [
            ["Type and state", f"{change.kind}, {change.state}"],
            [
                "Requested by",
                f"{change.requester_name or '(erased)'}, {_format_time(change.at)} UTC",
            ],
            ["Reason", change.reason[:_MAX_TEXT_LENGTH] or "(erased)"],
            ["Content digest", change.content_digest],
            ["Deployed", f"{_format_time(change.deployed_at)} UTC" if change.deployed_at else "no"],
            [
                "Approved in advance",
                _format_result(change.approved_first) if change.signatures else "no approver",
            ],
            *sample.facts,
        ],
        "signatures": [
            [
                f"{signature.name} ({signature.actor})",
                _format_time(signature.at),
                "approval" if signature.decision == "approved" else "rejection",
                f"{signature.roles}. {signature.reauthentication_note}".rstrip()
                + f" {signature.comment[:_MAX_TEXT_LENGTH]}",
            ]
            for signature in change.signatures
        ],
    }


def _format_time(at: str) -> str:
    """Shorten ``2026-11-20T12:00:00.123456Z`` to ``2026-11-20 12:00:00``."""
    return at[:19].replace("T", " ")


def _format_result(holds: bool | None) -> str:  # noqa: FBT001 -- a fact, not a switch
    return {True: "yes", False: "NO", None: "not applicable"}[holds]
