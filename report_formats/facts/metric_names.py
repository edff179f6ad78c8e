"""Normalizes metric names so that gate expressions can use them, as in `evidence.latency.p95_ms`."""

import re
from typing import Final

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line

METRIC_NAME_PATTERN: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,63}")
# CEL keywords: `evidence.in` is a syntax error.
_RESERVED: Final = frozenset({"in", "true", "false", "null"})
# Spaces and ASCII punctuation, except the dot.
_PUNCTUATION: Final = re.compile(r"[ !-\-/:-@\[-^`{-~]+")


def normalize_metric_name(raw_name: str) -> str:
    """Return a name that expressions can use, such as `f1_score` for `f1-score`.

    Names with dots or non-ASCII letters are rejected: a dot implies nesting, and dropping a letter
    would change the name.
    """
    name = _PUNCTUATION.sub("_", raw_name).strip("_") if _PUNCTUATION.search(raw_name) else raw_name
    if name in _RESERVED:
        raise EvidenceRejected(
            f"A metric cannot be named {name} because that is a reserved word in gate expressions."
        )
    if not METRIC_NAME_PATTERN.fullmatch(name):
        raise EvidenceRejected(
            f"The metric name {truncate_line(ascii(raw_name), 60)} cannot be used in a gate expression. "
            "Use at most 64 letters, digits and underscores, and do not start with a "
            f"digit{_format_suggestion(raw_name)}."
        )
    return name


def _format_suggestion(name: str) -> str:
    suggested = re.sub(r"[^A-Za-z0-9]+", "_", name).strip("_")
    return f"; for example, {suggested}" if METRIC_NAME_PATTERN.fullmatch(suggested) else ""
