"""The reasons on a change request's row, and the released text fields that are rendered from them."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields
from typing import Any, Final, cast

from releases.models import ChangeRequest, GateResult
from releases.reasons import ApprovalNeed, Effect, Reason, Risk, Wait
from releases.reasons.codes.approval_needs import AWAITED_DECISIONS
from releases.reasons.findings import RiskFinding, RiskReviewer
from releases.reasons.legacy import read_legacy_reasons
from releases.reasons.params import GateParams
from releases.states import ChangeRequestState

REASON_FIELDS: Final = ("reasons", "blocking", "held_by", "risks", "notices")

WORDING_VERSION: Final = 9
"""Increase it when stored reasons change their wording or form. An upgrade then reports none as new."""
FIRST_WORDING_WITH_REASONS: Final = 6
"""A row with a lower ``blocking_wording`` was last evaluated by 0.5.0 or earlier, and has only text."""

REASONS_COLUMN: Final = (
    f"CASE WHEN cr.blocking_wording >= {FIRST_WORDING_WITH_REASONS} THEN cr.reasons END"
)
"""For queries that build no instance. It is null for such a row."""

_RISKS_IN_NOTICES: Final = frozenset({
    Risk.SELF_SERVICE, Risk.UNCONFIRMED_CREDENTIAL, Risk.ONLY_BOTS, Risk.WAIVED_GATE, Risk.DELETED_OBJECTS,
    Risk.MANIFESTS, Risk.DRY_RUN, Risk.DOWNGRADE, Risk.BUILT_LATER, Risk.REMOVED_QUARANTINE,
})  # fmt: skip
"""Clients from before ``risks`` existed read these in ``notices``."""

_DEFAULTS: Final = {
    field.name: field.default for field in fields(Reason) if field.name != "audit_text"
}


def get_reasons(request: ChangeRequest, *effects: Effect) -> list[Reason]:
    """Return the reasons at the last evaluation: those with these effects, or all. Risks are worst first."""
    if request.blocking_wording < FIRST_WORDING_WITH_REASONS:
        notices = () if request.is_final else request.notices
        legacy = read_legacy_reasons(request.blocking, request.held_by, request.risks, notices)
        return [row for row in legacy if not effects or row.effect in effects]
    rows = [row for row in request.reasons if not effects or row["effect"] in effects]
    if request.is_final:  # 0.5.0 does not clear this field when it ends a request
        rows = [row for row in rows if row["effect"] == Effect.RISK]
    return [parse_reason(row) for row in rows]


def awaits_review(request: ChangeRequest) -> bool:
    """Return whether it waits for an approval or for the acceptance of a risk."""
    return request.state == ChangeRequestState.AWAITING_APPROVAL or bool(
        get_unaccepted_risk(request)
    )


def get_unaccepted_risk(request: ChangeRequest) -> Reason | None:
    """Return the reason of a request whose rules are met, but that waits for a risk's acceptance."""
    is_waiting = request.state == ChangeRequestState.AWAITING_APPROVAL or request.awaits_deployer
    reasons = get_reasons(request, Effect.APPROVAL, Effect.WAIT) if is_waiting else ()
    return next((row for row in reasons if row.code == ApprovalNeed.UNACCEPTED_RISK), None)


def has_lost_approvals(request: ChangeRequest) -> bool:
    """Return whether it has started, and no longer has the approvals that it needs."""
    return any(row.code == Wait.APPROVALS_LOST for row in get_reasons(request, Effect.WAIT))


def get_gate_params(result: GateResult) -> GateParams:
    return cast("GateParams", result.params or {})


def set_reasons(request: ChangeRequest, reasons: Sequence[Reason]) -> None:
    """Set the ``REASON_FIELDS``, without saving."""
    request.reasons = [_serialize(reason) for reason in reasons]
    request.blocking = [reason.text for reason in reasons if reason.effect == Effect.BLOCK]
    request.held_by = [reason.text for reason in reasons if reason.effect == Effect.WAIT]
    risks = [reason for reason in reasons if reason.effect == Effect.RISK]
    request.risks = [_serialize_risk(risk) for risk in risks]
    if not request.is_final:
        request.notices = [
            *(risk.text for risk in risks if risk.code in _RISKS_IN_NOTICES),
            *render_notices(reasons),
        ]


def replace_reasons(request: ChangeRequest, effect: Effect, reasons: Iterable[Reason]) -> None:
    """Replace the reasons with one effect, without saving."""
    others = [reason for reason in get_reasons(request) if reason.effect != effect]
    set_reasons(request, [*others, *(reason.with_effect(effect) for reason in reasons)])


def render_notices(reasons: Sequence[Reason]) -> list[str]:
    """Return why the change needs approval, as one message, and the notices."""
    needs = " ".join(
        reason.text
        for reason in reasons
        if reason.effect == Effect.APPROVAL and reason.code not in AWAITED_DECISIONS
    )
    notices = [reason.text for reason in reasons if reason.effect == Effect.NOTICE]
    return [f"This change needs approval. {needs}", *notices] if needs else notices


def parse_reason(row: Mapping[str, Any]) -> Reason:
    """Return the reason of a stored entry. Keys from later versions are ignored."""
    known = {name: value for name, value in row.items() if name in _DEFAULTS}
    known["user_ids"] = tuple(row.get("user_ids", ()))
    known["findings"] = tuple(map(RiskFinding, row.get("findings", ())))
    known["reviewers"] = tuple(map(RiskReviewer._make, row.get("reviewers", ())))
    return Reason(**known)


def serialize_recorded_risk(risk: Reason) -> dict[str, Any]:
    """Return an entry for ``parse_reason``, with the keys that the API shows."""
    return _serialize(risk) | {"message": risk.text, "severity": risk.severity}


def _serialize(reason: Reason) -> dict[str, Any]:
    values = vars(reason) | {
        "user_ids": list(reason.user_ids),
        "findings": [finding.id for finding in reason.findings],
        "reviewers": list(map(list, reason.reviewers)),
    }
    return {
        name: values[name]
        for name, default in _DEFAULTS.items()
        if values[name] and values[name] != default
    }


def _serialize_risk(risk: Reason) -> dict[str, Any]:
    """Return an entry of the released ``risks`` column."""
    return {
        "code": risk.code,
        "message": risk.text,
        "url": risk.url,
        "label": risk.label,
        "severity": risk.severity,
        "is_evaluated": True,
    }
