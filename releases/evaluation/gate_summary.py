"""Count a change request's gate results, for pages and messages."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from releases.models import GateResult
from releases.reasons.stored import get_gate_params
from releases.rules.gates.imported_content import EXEMPT_PREFIX
from releases.states import NOT_APPLICABLE, GateVerdict

_EXEMPT: Final = "exempt"
_LABELS: Final = {
    GateVerdict.FAIL.value: "failed",
    GateVerdict.ERROR.value: "with an error",
    GateVerdict.INCONCLUSIVE.value: "inconclusive",
    GateVerdict.PASS.value: "passed",
    GateVerdict.WARN.value: "with a warning",
    GateVerdict.WAIVED.value: "waived",
    NOT_APPLICABLE: "not applicable",
}


def summarize_gates(results: Iterable[GateResult]) -> str:
    """Return a text such as "2 of 2 passed" or "1 passed, 1 with a warning, 1 not applicable"."""
    counts = Counter(
        _EXEMPT if result.applicable and is_exempt_result(result) else result.status
        for result in results
    )
    total = counts.total() - counts[NOT_APPLICABLE]
    if counts[_EXEMPT]:
        return f"{counts[_EXEMPT]} of {total} not checked"
    if counts.keys() == {GateVerdict.PASS}:
        return f"{total} of {total} passed"
    return ", ".join(
        f"{counts[status]} {label}" for status, label in _LABELS.items() if counts[status]
    )


def is_exempt_result(result: GateResult) -> bool:
    """Return whether an import spared its content this gate."""
    if result.params is None:  # stored by 0.5.0 or earlier
        return result.detail.startswith(EXEMPT_PREFIX)
    return get_gate_params(result).get("is_exempt", False)
