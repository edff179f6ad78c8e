"""Maps the ratings and scores of all scanners to one severity scale.

Scores are CVSS: 9.0 and up is critical, 7.0 high, 4.0 medium and above 0 low (CVSS 3.1 section 5,
unchanged in 4.0). CVSS 2 has no critical band; NVD rates up to 10.0 as high.
"""

from collections.abc import Mapping
from typing import Final

from common.canonical import Json

SEVERITIES: Final = ("critical", "high", "medium", "low")
"""Ordered from most to least severe."""

_SYNONYMS: Final[Mapping[str, tuple[str, ...]]] = {
    "critical": ("critical", "blocker", "severe", "fatal"),
    "high": ("high", "important", "major", "error"),
    "medium": ("medium", "moderate", "warning", "warn"),
    "low": ("low", "minor", "negligible", "unimportant", "note", "info", "informational"),
}
_SEVERITY_BY_SYNONYM: Final = {
    word: severity for severity, synonyms in _SYNONYMS.items() for word in synonyms
}
_CVSS_BANDS: Final = ((9.0, "critical"), (7.0, "high"), (4.0, "medium"), (0.0, "low"))
_MAX_SCORE: Final = 10


def parse_severity(rating: Json) -> str | None:
    """Return the severity for a rating or CVSS score, or None if it is not recognized.

    Scanners write a score of 0 when they have none.
    """
    if isinstance(rating, str) and (severity := _SEVERITY_BY_SYNONYM.get(rating.strip().lower())):
        return severity
    score = _parse_score(rating)
    return next(name for minimum, name in _CVSS_BANDS if score >= minimum) if score else None


def parse_cvss_2_severity(rating: Json) -> str | None:
    """Return the severity for a CVSS 2 score."""
    severity = parse_severity(rating)
    return "high" if severity == "critical" else severity


def _parse_score(rating: Json) -> float:
    """Parse a score between 0 and 10. Return 0 for an invalid value."""
    if isinstance(rating, bool) or not isinstance(rating, str | int | float):
        return 0
    try:
        score = float(rating)
    except ValueError:
        return 0
    # The range check also rejects NaN.
    return score if 0 < score <= _MAX_SCORE else 0
