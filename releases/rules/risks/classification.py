"""Which serious risks the requester of a rollback or an emergency change accepts.

Every other serious risk that a change introduces needs an approver.
"""

from collections.abc import Mapping
from typing import Final

from releases.models import ChangeKind
from releases.reasons import Reason, Risk

_NEVER: Final = frozenset[str]()
_ROLLBACK: Final = frozenset[str]({ChangeKind.ROLLBACK})
_EMERGENCY: Final = frozenset[str]({ChangeKind.EMERGENCY})

ACCEPTED_BY_REQUESTER: Final[Mapping[str, frozenset[str]]] = {
    # It overrules a decision, or rests on the word of someone involved.
    Risk.REFUSED_COMMIT: _NEVER,
    Risk.REGROUPED_RELEASE: _NEVER,
    Risk.ROLLED_BACK_ELSEWHERE: _NEVER,
    Risk.ROLLED_BACK_STATE: _NEVER,
    Risk.SELF_SERVICE: _NEVER,
    Risk.SKIPPED_PREREQUISITE: _NEVER,
    Risk.UNDOES_LATER_CHANGE: _NEVER,
    # It weakens drift detection.
    Risk.WIDER_EXCLUSIONS: _NEVER,
    # The policy lets an emergency change alter anything.
    Risk.SIDE_EFFECT: _EMERGENCY,
    Risk.GUARDED_PATHS: _ROLLBACK | _EMERGENCY,
    Risk.HELM_VALUES: _ROLLBACK | _EMERGENCY,
    # A rollback returns to a state that was cleared before.
    Risk.ADVERSE_FACT: _ROLLBACK,
    Risk.BUILT_LATER: _ROLLBACK,
    Risk.DELETED_OBJECTS: _ROLLBACK,
    Risk.DOWNGRADE: _ROLLBACK,
    Risk.EARLIER_REJECTION: _ROLLBACK,
    Risk.FAILED_ATTEMPT: _ROLLBACK,
    Risk.FAILED_REPORT: _ROLLBACK,
    Risk.INCOMPATIBLE_MODEL: _ROLLBACK,
    Risk.KNOWN_EXPLOITED: _ROLLBACK,
    Risk.MALWARE: _ROLLBACK,
    Risk.MISSING_COMPARISON: _ROLLBACK,
    Risk.MODEL_REFERENCE: _ROLLBACK,
    Risk.NOT_APPLIED: _ROLLBACK,
    Risk.OPEN_OBJECTION: _ROLLBACK,
    Risk.PARTIAL_ROLLBACK: _ROLLBACK,
    Risk.REJECTED_MODEL: _ROLLBACK,
    Risk.REPLACED_METRIC: _ROLLBACK,
    Risk.REPLACED_SBOM: _ROLLBACK,
    Risk.RETIRED_ARTIFACT: _ROLLBACK,
    Risk.UNMET_GATE: _ROLLBACK,  # only in an immediate rollback; any other has an approver
    Risk.UNREPEATED_CHECK: _ROLLBACK,
    Risk.VULNERABILITY: _ROLLBACK,
}
"""Each code that can have findings → the kinds of change whose requester accepts it."""

EXPECTED_IN_ROLLBACK: Final = (Risk.DOWNGRADE, Risk.BUILT_LATER)
"""Returning to an older version is the purpose of a rollback, so summaries leave these out."""


def needs_approver(risk: Reason, kind: str) -> bool:
    """Return whether the risk ends the approval-free path of this kind of change."""
    return bool(risk.findings) and kind not in ACCEPTED_BY_REQUESTER.get(risk.code, _NEVER)
