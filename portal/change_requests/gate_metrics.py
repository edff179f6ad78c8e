"""Turn the numeric results in a gate's message into a table.

Gate results store only their message, and waivers depend on its wording, so it is parsed here.
Sentences in any other form remain text.
"""

import re
from typing import Final, NamedTuple

_NUMBER: Final = r"-?\d+(?:\.\d+)?"
_SENTENCE_END: Final = re.compile(r"(?<=\.) ")
_REQUIRED: Final = r"(?P<required>.+)\."
_PATTERNS: Final = tuple(
    re.compile(rf"(?P<metric>.+) is {values} {_REQUIRED}")
    for values in (
        rf"(?P<actual>{_NUMBER}), the requirement is",
        rf"(?P<actual>{_NUMBER}), (?P<note>[^;]+ has {_NUMBER}); required:",
        rf"(?P<note>{_NUMBER} for .+), (?P<actual>{_NUMBER} %); required:",
    )
)
_MAX_SENTENCE_LENGTH: Final = 400


class GateMetric(NamedTuple):
    """A row of the table. ``note`` has the values that the actual one is compared with or made of."""

    metric: str
    actual: str
    required: str
    note: str = ""


def split_metrics(message: str) -> tuple[list[GateMetric], str]:
    """Return the numeric results of a message, and its other sentences."""
    metrics, others = [], []
    for sentence in _SENTENCE_END.split(message):
        patterns = _PATTERNS if len(sentence) <= _MAX_SENTENCE_LENGTH else ()
        if match := next(filter(None, (pattern.fullmatch(sentence) for pattern in patterns)), None):
            metrics.append(GateMetric(**match.groupdict()))
        else:
            others.append(sentence)
    return metrics, " ".join(others)
