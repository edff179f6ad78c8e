"""Detects the kind of a report that was uploaded without one."""

from collections.abc import Sequence
from typing import BinaryIO, Final

from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind
from releases.parsers.known import kinds_to_send
from releases.parsers.look import Look, look_at
from releases.parsers.port import Facts
from releases.parsers.values import objects

# Common unsupported formats and the supported alternative for each. XML is matched by its root
# element, and JSON by the fields of the document or of its first entry.
_INSTEAD: Final[tuple[tuple[str | frozenset[str], str, str], ...]] = (
    ("checkstyle", "a Checkstyle report", "the tool's SARIF output"),
    ("pmd", "a PMD report", "the tool's SARIF output"),
    ("BugCollection", "a SpotBugs report", "the tool's SARIF output"),
    (
        frozenset({"filePath", "messages"}),
        "an ESLint report",
        "the output of @microsoft/eslint-formatter-sarif",
    ),
    (
        frozenset({"results", "errors", "paths"}),
        "a Semgrep report",
        "the output of semgrep --sarif",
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


def recognised(stream: BinaryIO, *, limit: int, also: Sequence[Kind] = ()) -> Kind:
    """Return the only kind that matches the report.

    Args:
        also: kinds to consider in addition to those defined in code.

    Raises:
        EvidenceRejected: no kind or more than one kind matches.
    """
    preview = look_at(stream, limit=limit)
    matches = [kind for kind in (*kinds_to_send(), *also) if kind.looks_like(preview)]
    if len(matches) == 1:
        return matches[0]
    if matches:
        names = " or ".join(kind.kind for kind in matches)
        raise EvidenceRejected.of(
            "kind", f"This report could be of kind {names}. Specify the kind."
        )
    raise EvidenceRejected.of("kind", _unknown(preview))


def _unknown(preview: Look) -> str:
    for signature, format_name, alternative in _INSTEAD:
        if (
            preview.root == signature
            if isinstance(signature, str)
            else signature <= _entry(preview).keys()
        ):
            return f"This is {format_name}, which is not supported. Upload {alternative} instead."
    if preview.members and all(
        isinstance(value, int | float) for value in preview.members.values()
    ):
        return "This looks like a metrics report. If it is, specify the kind metrics."
    description = (
        f"XML report (root element {clip(preview.root, 60)})" if preview.root else "report"
    )
    return f"Cannot detect the kind of this {description}. Specify the kind, such as junit or coverage."


def _entry(preview: Look) -> Facts:
    """Return the fields of the document, or of its first entry if it is a list."""
    return preview.members or next(objects(preview.document), {})
