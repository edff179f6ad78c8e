"""The reasons in a change request, its verdict and a dry run."""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

import orjson
from django.conf import settings
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers

from releases.clearance.pipeline_start import explain_dispatch
from releases.clearance.queue_order import describe_request_ahead_in_queue
from releases.reasons import Notice, Reason
from releases.reasons.explanation import (
    get_reason_urls,
    select_causes,
    select_current,
    select_stops,
)
from releases.reasons.legacy import read_legacy_reasons
from releases.reasons.stored import parse_reason
from releases.rules.blockers.target import explain_outage
from releases.states import ChangeRequestState

if TYPE_CHECKING:
    from releases.api.change_request_queries import RequestStatusRow

_State = ChangeRequestState


_STATE_MESSAGES: Final[dict[ChangeRequestState, str]] = {
    _State.SUBMITTED: "The request is waiting for its gates to be evaluated.",
    _State.CHECKING: "The gates are being evaluated.",
    _State.QUEUED: "The request is queued until a worker or a pipeline run starts it.",
    _State.DEPLOYING: "The deployment is in progress.",
    _State.VERIFYING: "The deployment is being verified.",
    _State.EXPIRED: "The request expired before it was deployed.",
    _State.WITHDRAWN: "The request was withdrawn.",
    _State.SUPERSEDED: "The request was superseded by a newer one.",
    _State.ABORTED_BY_FREEZE: "The deployment was aborted by a freeze.",
    _State.ROLLED_BACK: "The release was deployed and later rolled back.",
}


@extend_schema_serializer(component_name="ChangeReason")
class ReasonSerializer(serializers.Serializer[Any]):
    """Something that stops, delays or weighs against a change."""

    code = serializers.CharField(help_text="Stable. Later versions may add codes.")
    effect = serializers.CharField(
        help_text="`block`, `wait`, `approval`, `risk`, `ineligible` or `notice`."
    )
    message = serializers.CharField(help_text="For people. Its wording may change.")
    next_step = serializers.CharField(help_text="Empty if there is nothing to do.")
    who = serializers.CharField(help_text="Who can take the next step.")
    params = serializers.DictField(help_text="The values in the message, and related IDs.")
    urls = serializers.ListField(
        child=serializers.CharField(), help_text="The related pull requests or build."
    )
    help_url = serializers.CharField(help_text="The code's entry in the reference.")
    is_primary = serializers.BooleanField(
        help_text="Whether it explains the current state. Show at least these; they come first."
    )


def serialize_reasons(primary: Sequence[Reason], others: Iterable[Reason]) -> list[dict[str, Any]]:
    base_url = settings.PUBLIC_URL.rstrip("/")
    return [
        {
            "code": reason.code,
            "effect": reason.effect,
            "message": reason.message,
            "next_step": reason.next_step,
            "who": reason.who,
            "params": reason.params,
            "urls": get_reason_urls(reason),
            "help_url": base_url + reason.help_path,
            "is_primary": position < len(primary),
        }
        for position, reason in enumerate(dict.fromkeys([*primary, *others]))
    ]


def explain_status(status: "RequestStatusRow") -> tuple[list[Reason], list[Reason]]:
    """Return the reasons that explain the request's state, and all that are current."""
    if status.reasons is None:
        stored = list(
            read_legacy_reasons(decode_json(status.blocking), decode_json(status.held_by))
        )
    else:
        stored = [parse_reason(row) for row in decode_json(status.reasons)]
    primary = select_stops(status.state, stored) or list(_explain_state(status))
    primary += select_causes(status.state, stored)
    if status.pending_aliases:
        primary.append(
            Notice.ALIASES_PENDING(
                "Not restored yet: {aliases}. Gatehouse moves aliases after the rollout, and retries while "
                "the model registry is unavailable.",
                aliases=status.pending_aliases,
            )
        )
    for row in decode_json(status.would_block) if status.is_report_only else ():
        primary.append(Notice.WOULD_BLOCK("Would block: {message}", **row))
    return list(dict.fromkeys(primary)), select_current(status.state, stored)


def _explain_state(status: "RequestStatusRow") -> Iterator[Reason]:
    match state := _State(status.state):
        case _State.QUEUED if status.blocked_by:
            yield describe_request_ahead_in_queue(status.blocked_by)
        case _State.CHECKING | _State.QUEUED if status.outage:
            yield explain_outage(status.outage)
        case _State.QUEUED if status.dispatch:
            yield explain_dispatch(*status.dispatch)
        case _State.REJECTED if status.rejection:
            name, comment = status.rejection
            yield Notice.REJECTED("Rejected by {users}: {quote}", users=[name], quote=comment)
        case _State.FAILED | _State.ERRORED if status.deployment_reason:
            yield Notice.DEPLOYMENT_FAILED("{problem}", problem=status.deployment_reason)
        case _State.SUPERSEDED if status.deployment_reason:
            yield Notice.STATUS(
                "The request was superseded by {newer}.",
                newer=status.deployment_reason,
                state=state,
            )
        case _:
            for text in filter(None, (_STATE_MESSAGES.get(state), status.deployment_reason)):
                yield Notice.STATUS("{status}", status=text, state=state)


def decode_json(value: Any) -> Any:
    """Decode a JSON column, which Django's cursor returns as text."""
    return orjson.loads(value) if isinstance(value, str | bytes) else value
