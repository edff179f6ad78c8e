"""The table and text of a gate result. Results of 0.6.0 and earlier have only a message to parse."""

import re
from typing import Final

from releases.gates.layout import LAYOUT_PARAM, GateLayout, GateMetric
from releases.models import GateResult
from releases.states import GateVerdict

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


def get_gate_layout(result: GateResult, expression: str) -> GateLayout:
    params = result.params or {}
    if stored := params.get(LAYOUT_PARAM):
        return GateLayout.parse(stored)
    if LAYOUT_PARAM in params:
        return GateLayout(result.detail)
    text = result.detail.removeprefix(f"{result.item}: ")  # the row's title names the item
    return _parse_legacy_message(text, expression, has_passed=result.outcome == GateVerdict.PASS)


def _parse_legacy_message(message: str, expression: str, *, has_passed: bool) -> GateLayout:
    rule = f", the rule is {expression}"
    if has_passed and rule in message:
        return GateLayout(message.replace(rule, ""), lists_values=True)
    metrics, text = split_legacy_metrics(message)
    return GateLayout(text, tuple(metrics))


def split_legacy_metrics(message: str) -> tuple[list[GateMetric], str]:
    """Return the numeric results of a message, and its other sentences."""
    metrics, others = [], []
    for sentence in _SENTENCE_END.split(message):
        patterns = _PATTERNS if len(sentence) <= _MAX_SENTENCE_LENGTH else ()
        if match := next(filter(None, (pattern.fullmatch(sentence) for pattern in patterns)), None):
            metrics.append(GateMetric(**match.groupdict()))
        else:
            others.append(sentence)
    return metrics, " ".join(others)
