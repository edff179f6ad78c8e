"""Detects the kind of a report that was uploaded without one."""

import re
from collections.abc import Sequence
from typing import BinaryIO, Final

from report_formats.discovery import YIELDING_KINDS, get_uploadable_kind, get_uploadable_kinds
from report_formats.errors import EvidenceRejected
from report_formats.kind import Kind
from report_formats.kinds.document import HEAD_BYTES, OFFICE, PDF, Document, detect_document_format
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import iter_objects
from report_formats.port import Facts
from report_formats.sniffing import ReportPreview, preview_report

_Signature = str | frozenset[str] | re.Pattern[str]

# Common unsupported formats and the supported alternative for each. XML is matched by its root
# element, JSON by the fields of the document or of its first entry, and other text by a pattern.
_UNSUPPORTED_FORMATS: Final[tuple[tuple[_Signature, str, str], ...]] = (
    (
        re.compile(r"^SPDXVersion: *SPDX-", re.MULTILINE),
        "an SPDX tag-value SBOM",
        "the tool's SPDX JSON or CycloneDX output",
    ),
    ("checkstyle", "a Checkstyle report", "the tool's SARIF output"),
    ("pmd", "a PMD report", "the tool's SARIF output"),
    ("BugCollection", "a SpotBugs report", "the tool's SARIF output"),
    (
        frozenset({"filePath", "messages"}),
        "an ESLint report",
        "the output of @microsoft/eslint-formatter-sarif",
    ),
    (
        frozenset({"results", "errors", "metrics"}),
        "a Bandit report",
        "the output of bandit -f sarif",
    ),
    (
        frozenset({"RuleID", "Secret"}),
        "a Gitleaks report",
        "the output of gitleaks --report-format sarif",
    ),
    (frozenset({"Issues", "Report"}), "a golangci-lint report", "the tool's SARIF output"),
    (
        frozenset({"buildDefinition"}),
        "provenance without its in-toto statement",
        "the builder's .intoto.jsonl file",
    ),
    (
        frozenset({"builder", "buildType"}),
        "provenance without its in-toto statement",
        "the builder's .intoto.jsonl file",
    ),
)


def detect_report_kind(stream: BinaryIO, *, limit: int, also: Sequence[Kind] = ()) -> Kind:
    """Return the only kind that matches the report.

    Args:
        also: kinds to consider in addition to those defined in code.

    Raises:
        EvidenceRejected: no kind or more than one kind matches.
    """
    stream.seek(0)
    document_format = detect_document_format(stream.read(HEAD_BYTES))
    stream.seek(0)
    # Not HTML: test tools write folders of it next to the reports that gates read.
    if document_format in {PDF, OFFICE}:
        return get_uploadable_kind(Document.kind)
    preview = preview_report(stream, limit=limit)
    custom = [kind for kind in also if kind.looks_like(preview)]
    yielded = YIELDING_KINDS if custom else YIELDING_KINDS & {kind.kind for kind in also}
    installed = (kind for kind in get_uploadable_kinds() if kind.kind not in yielded)
    matches = [*(kind for kind in installed if kind.looks_like(preview)), *custom]
    if len(matches) == 1:
        return matches[0]
    if matches:
        names = " or ".join(kind.kind for kind in matches)
        raise EvidenceRejected.for_field(
            "kind", f"This report could be of kind {names}. Specify the kind."
        )
    _reject_unsupported_format(preview)
    hint = " To attach this HTML file for download, specify the kind document."
    message = _format_unknown_kind_error(preview) + (hint if document_format == "html" else "")
    raise EvidenceRejected.for_field("kind", message)


def _reject_unsupported_format(preview: ReportPreview) -> None:
    """The error on ``file`` tells clients that specifying a kind does not help."""
    for signature, format_name, alternative in _UNSUPPORTED_FORMATS:
        if _has_signature(preview, signature):
            message = (
                f"This is {format_name}, which is not supported. Upload {alternative} instead."
            )
            raise EvidenceRejected(message, fields={"kind": [message], "file": [message]})


def _has_signature(preview: ReportPreview, signature: _Signature) -> bool:
    if isinstance(signature, str):
        return preview.root == signature
    if isinstance(signature, frozenset):
        return signature <= _get_first_object(preview).keys()
    return bool(signature.search(preview.begins))


def _format_unknown_kind_error(preview: ReportPreview) -> str:
    if preview.members and all(
        isinstance(value, int | float) for value in preview.members.values()
    ):
        return "This looks like a metrics report. If it is, specify the kind metrics."
    description = (
        f"XML report (root element {truncate_line(preview.root, 60)})" if preview.root else "report"
    )
    return f"Cannot detect the kind of this {description}. Specify the kind, such as junit or coverage."


def _get_first_object(preview: ReportPreview) -> Facts:
    """Return the fields of the document, or of its first entry if it is a list."""
    return preview.members or next(iter_objects(preview.document), {})
