"""Render the pack's index.html: a self-contained page that verifies the pack offline."""

import base64
import hashlib
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import orjson

from assurance.packs.checkpointed_log import CheckpointedLog
from assurance.packs.completeness import CompletenessStatement
from assurance.packs.control import describe_control
from assurance.packs.samples import SampledChange
from assurance.packs.scope import PackScope
from assurance.packs.timestamps import describe_timestamp
from audit.reading.descriptions import describe_entry_body

_VIEWER_DIR: Final = Path(__file__).parent / "viewer"
_MAX_SAMPLES: Final = 50


def render_pack_viewer(
    metadata: dict[str, Any],
    scope: PackScope,
    log: CheckpointedLog,
    statement: CompletenessStatement,
    samples: Sequence[SampledChange],
) -> bytes:
    """Render the page with the samples' entries, proofs and names embedded."""
    script = (_VIEWER_DIR / "page.js").read_text(encoding="utf-8")
    style = (_VIEWER_DIR / "page.css").read_text(encoding="utf-8")
    data = {
        "about": metadata,
        "sentence": f"{scope.sentence[0].upper()}{scope.sentence[1:]}.",
        "checkpoint": bytes(log.note).decode(),
        "keys": [str(key) for key in log.keys],
        "stamps": [describe_timestamp(item) for item in metadata["time_stamps"]],
        "control": describe_control(statement.control),
        "changes": statement.changes.document,
        "files": [item.document for item in statement.in_reading_order],
        "compared": [item.document for item in statement.compared],
        "samples": [_serialize_sample(sample, log) for sample in samples[:_MAX_SAMPLES]],
        "all_samples": len(samples),
    }
    # Escape "<" so that the data cannot close the script element.
    embedded = orjson.dumps(data).decode().replace("<", "\\u003c")
    page = (_VIEWER_DIR / "page.html").read_text(encoding="utf-8")
    for placeholder, text in (
        ("@@POLICY@@", _build_csp(script, style)),
        ("@@STYLE@@", style),
        ("@@TITLE@@", f"Evidence pack {metadata['pack']}"),
        ("@@SCRIPT@@", script),
        ("@@DATA@@", embedded),
    ):
        page = page.replace(placeholder, text)
    return page.encode()


def _build_csp(script: str, style: str) -> str:
    """Return a Content Security Policy that allows only this script and style, and no requests."""
    return (
        f"default-src 'none'; script-src '{_csp_hash(script)}'; style-src '{_csp_hash(style)}'; "
        "base-uri 'none'; form-action 'none'"
    )


def _csp_hash(text: str) -> str:
    return f"sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}"


def _serialize_sample(sample: SampledChange, log: CheckpointedLog) -> dict[str, Any]:
    change = sample.change
    events = []
    for sealed in sample.entries:
        disclosed = sample.disclosed.get(sealed.uid, {})
        names = {field: pair[1] for field, pair in disclosed.items()}
        events.append(
            {
                "raw": sealed.raw.decode(),
                "proof": log.proof(sealed.index).decode().partition("\n\n")[0],
                "disclosed": disclosed,
                "sentence": describe_entry_body(sealed.body, sealed.entry["s"], names),
            }
        )
    return {
        "label": change.label,
        "title": f"{change.label}: {change.release} to {change.environment} in {change.project}",
        "state": change.state,
        "approvedFirst": change.approved_first,
        "facts": sample.facts,
        "events": events,
    }
