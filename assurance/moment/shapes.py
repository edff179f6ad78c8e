"""Validate the structure of the audit events that the point-in-time view reads.

Anyone with the application's database credentials can insert events with arbitrary data. Malformed
events are reported and otherwise ignored.
"""

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Final

from audit.models import Event
from audit.parts import part_of
from catalog.audit_events import CatalogEvent
from releases.audit_events import ReleaseEvent

Shape = Callable[[Any], bool]


def _number(value: Any) -> bool:
    return type(value) is int  # excludes bool


def _text(value: Any) -> bool:
    return isinstance(value, str)


def _texts(value: Any) -> bool:
    return isinstance(value, list) and all(map(_text, value))


def _numbers(value: Any) -> bool:
    return isinstance(value, list) and all(map(_number, value))


def _time(value: Any) -> bool:
    try:
        return datetime.fromisoformat(value).tzinfo is not None
    except (TypeError, ValueError):
        return False


def _or_none(validator: Shape) -> Shape:
    return lambda value: value is None or validator(value)


def _verbs_changed(value: Any) -> bool:
    if not isinstance(value, dict):
        return False
    permissions = value.get("permissions", [[], []])
    return (
        isinstance(permissions, list)
        and len(permissions) == len(("before", "after"))
        and all(map(_texts, permissions))
    )


def _counted(value: Any) -> bool:
    return isinstance(value, list) and all(
        isinstance(item, dict) and _number(item.get("approval")) and _text(item.get("rule"))
        for item in value
    )


_OF_A_NUMBER: Final = {"object.id": _number}
_OF_AN_ACCOUNT: Final = {
    "data.account_id": _or_none(_text),
    "object.id": lambda value: value is not None,
}
_OF_A_TEAM: Final = {"object.label": _text, "data.account": _text}
_ENDED: Final = {"data.membership": _number, "data.role": _text}

_SHAPES: Final[Mapping[str, Mapping[str, Shape]]] = {
    ReleaseEvent.DEPLOYING: _OF_A_NUMBER,
    ReleaseEvent.VERIFYING: _OF_A_NUMBER,
    ReleaseEvent.DEPLOYED: _OF_A_NUMBER,
    ReleaseEvent.FAILED: _OF_A_NUMBER,
    ReleaseEvent.ERRORED: _OF_A_NUMBER,
    ReleaseEvent.ABORTED: _OF_A_NUMBER,
    ReleaseEvent.SEALED: {"data.digests": _or_none(_texts)},
    ReleaseEvent.APPROVED: {"data.approval": _number, "data.roles": _or_none(_texts)},
    ReleaseEvent.ALL_RULES_MET: {
        "data.statement_digest": _or_none(_text),
        "data.counted": _or_none(_counted),
    },
    ReleaseEvent.BASELINE_ACTIVATED: {
        "data.policy": _text,
        "data.digest": _text,
        "data.tiers": _texts,
        "data.risk_tiers": _texts,
        "data.project_ids": _numbers,
    },
    ReleaseEvent.EVIDENCE_ADDED: {"object.digest": _or_none(_text)},
    CatalogEvent.PROJECT_CREATED: {"data.first_role": _or_none(_text)},
    CatalogEvent.MEMBERSHIP_GIVEN: {
        "data.membership": _number,
        "data.role": _text,
        "data.account": _or_none(_text),
        "data.team": _or_none(_text),
        "data.environments": _or_none(_texts),
        "data.expires_at": _or_none(_time),
    },
    CatalogEvent.MEMBERSHIP_ENDED: _ENDED,
    CatalogEvent.MEMBERSHIP_EXPIRED: _ENDED,
    CatalogEvent.TEAM_MEMBER_ADDED: _OF_A_TEAM,
    CatalogEvent.TEAM_MEMBER_REMOVED: _OF_A_TEAM,
    CatalogEvent.PERSON_DEACTIVATED: _OF_AN_ACCOUNT,
    CatalogEvent.PERSON_REACTIVATED: _OF_AN_ACCOUNT,
    CatalogEvent.SERVICE_ACCOUNT_DEACTIVATED: _OF_AN_ACCOUNT,
    CatalogEvent.ROLE_CHANGED: {"object.label": _text, "data.changed": _verbs_changed},
}
"""Field validators by event type. Other types have no fields that need validation."""


def has_its_shape(event: Event) -> bool:
    """Return whether the event has the fields that Gatehouse writes for its type."""
    return all(
        validator(part_of(event.facts, part).get(name))
        for path, validator in _SHAPES.get(event.type, {}).items()
        for part, _, name in [path.partition(".")]
    )


def sentence_about(event: Event) -> str:
    return f"Event {event.pk} ({event.type}) is malformed and was ignored. It was written outside Gatehouse."
