"""Which reasons explain a change request in each state. Every surface selects them here."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from releases.reasons import Effect, Notice, Reason, Risk
from releases.reasons.codes.approval_needs import AWAITED_DECISIONS
from releases.states import APPROVED_STATES, FINAL_STATES, STARTED_STATES, ChangeRequestState

_State = ChangeRequestState


def select_stops(state: str, reasons: Iterable[Reason]) -> list[Reason]:
    """Return what stops the change now."""
    match state:
        case _State.BLOCKED:
            return [row for row in reasons if row.effect == Effect.BLOCK]
        case _State.AWAITING_APPROVAL:
            return [row for row in reasons if row.code in AWAITED_DECISIONS]
        case _State.SCHEDULED | _State.DEPLOYING:
            return [row for row in reasons if row.effect == Effect.WAIT]
    return []


def select_causes(state: str, reasons: Iterable[Reason]) -> list[Reason]:
    """Return why a request that awaits approval is not exempt from it, gate warnings and absences."""
    return [
        row
        for row in (reasons if state == _State.AWAITING_APPROVAL else ())
        if row.code not in AWAITED_DECISIONS
        and (
            row.effect == Effect.APPROVAL
            or row.code in {Risk.GATE_WARNING, Notice.ABSENT_APPROVERS}
        )
    ]


def select_current(state: str, reasons: Iterable[Reason]) -> list[Reason]:
    """Leave out what no longer matters, such as who cannot approve an approved request."""
    if state in FINAL_STATES:
        return [row for row in reasons if row.effect == Effect.RISK]
    if state in APPROVED_STATES or state in STARTED_STATES:
        return [row for row in reasons if row.effect not in {Effect.APPROVAL, Effect.INELIGIBLE}]
    is_asking = state == _State.AWAITING_APPROVAL
    return [row for row in reasons if is_asking or row.code not in AWAITED_DECISIONS]


def describe_reasons(reasons: Sequence[Reason], limit: int = 3) -> str:
    """Return the first explanations as one text."""
    more = [f"And {len(reasons) - limit} more."] if reasons[limit:] else []
    return " ".join([*(reason.explanation for reason in reasons[:limit]), *more])


def get_reason_urls(reason: Reason) -> list[str]:
    """Return the pull requests or the build that a reason is about."""
    return list(
        filter(None, (*reason.params.get("pull_requests", ()), reason.params.get("build_url")))
    )


def count_reviews(rules: Iterable[Mapping[str, Any]]) -> tuple[int, int]:
    """Return the given and the required number to show for entries of ``ChangeRequest.rules``."""
    given = required = 0
    for rule in rules:
        given += rule.get("reviews_given", rule["given"])
        required += rule.get("reviews_required", rule["required"])
    return given, required
