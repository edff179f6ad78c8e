"""How bad a finding is, in the words and scores of every scanner: one table for all.

A score is CVSS: from 9.0 critical, 7.0 high, 4.0 medium, above 0 low (CVSS 3.1 section 5, the same in 4.0).
CVSS 2 knows no critical (NVD's bands end with high at 10.0).
"""

from collections.abc import Mapping
from typing import Final

from common.canonical import Json

SEVERITIES: Final = ("critical", "high", "medium", "low")
"""The worst first."""

_WORDS: Final[Mapping[str, tuple[str, ...]]] = {
    "critical": ("critical", "blocker", "severe", "fatal"),
    "high": ("high", "important", "major", "error"),
    "medium": ("medium", "moderate", "warning", "warn"),
    "low": ("low", "minor", "negligible", "unimportant", "note", "info", "informational"),
}
_BY_WORD: Final = {word: severity for severity, words in _WORDS.items() for word in words}
_BANDS: Final = ((9.0, "critical"), (7.0, "high"), (4.0, "medium"), (0.0, "low"))
_HIGHEST_SCORE: Final = 10


def severity_of(said: Json) -> str | None:
    """Return the severity that a word or a CVSS score means; None for what means none.

    A score of 0 is what scanners write where they know none.
    """
    if isinstance(said, str) and (word := _BY_WORD.get(said.strip().lower())):
        return word
    score = _score(said)
    return next(name for least, name in _BANDS if score >= least) if score else None


def severity_in_cvss_2(said: Json) -> str | None:
    """Return the severity of a score of CVSS 2."""
    severity = severity_of(said)
    return "high" if severity == "critical" else severity


def _score(said: Json) -> float:
    """Return a score between 0 and 10; 0 for what is none."""
    if isinstance(said, bool) or not isinstance(said, str | int | float):
        return 0
    try:
        score = float(said)
    except ValueError:
        return 0
    # Comparisons with NaN are false.
    return score if 0 < score <= _HIGHEST_SCORE else 0
