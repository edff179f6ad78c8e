"""Count a change request's gate results, for pages and messages."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from releases.evaluation.imported_content import EXEMPT_PREFIX
from releases.models import GateResult
from releases.states import NOT_APPLICABLE, GateVerdict

_EXEMPT: Final = "exempt"
_LABELS: Final = {
    GateVerdict.WARN.value: "with a warning",
    GateVerdict.WAIVED.value: "waived",
    NOT_APPLICABLE: "not applicable",
}


def summarize_gates(results: Iterable[GateResult]) -> str:
    """Return a text such as "2 of 2 passed, 1 not applicable"."""
    counts = Counter(
        _EXEMPT if result.detail.startswith(EXEMPT_PREFIX) else result.status for result in results
    )
    total = counts.total() - counts[NOT_APPLICABLE]
    if counts[_EXEMPT]:
        return f"{counts[_EXEMPT]} of {total} not checked"
    parts = [f"{counts[GateVerdict.PASS]} of {total} passed"] if total else []
    parts += [f"{counts[status]} {label}" for status, label in _LABELS.items() if counts[status]]
    return ", ".join(parts)
