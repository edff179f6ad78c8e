"""Validate the structure of the audit events that the point-in-time view reads.

Anyone with the application's database credentials can insert events with arbitrary data. Malformed
events are reported and otherwise ignored.
"""

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Final

from audit.models import Event
from audit.parts import get_facts_section
from catalog.audit_events import CatalogEvent
from deployments.audit_events import DeploymentEvent
from releases.audit_events import ReleaseEvent

FieldValidator = Callable[[Any], bool]


def _is_int(value: Any) -> bool:
    return type(value) is int  # excludes bool


def _is_str(value: Any) -> bool:
    return isinstance(value, str)


def _is_str_list(value: Any) -> bool:
    return isinstance(value, list) and all(map(_is_str, value))


def _is_int_list(value: Any) -> bool:
    return isinstance(value, list) and all(map(_is_int, value))


def _is_timestamp(value: Any) -> bool:
    try:
        return datetime.fromisoformat(value).tzinfo is not None
    except TypeError, ValueError:
        return False


def _optional(validator: FieldValidator) -> FieldValidator:
    return lambda value: value is None or validator(value)


def _is_permission_change(value: Any) -> bool:
    if not isinstance(value, dict):
        return False
    permissions = value.get("permissions", [[], []])
    return (
        isinstance(permissions, list)
        and len(permissions) == len(("before", "after"))
        and all(map(_is_str_list, permissions))
    )


def _is_counted_approvals(value: Any) -> bool:
    return isinstance(value, list) and all(
        isinstance(item, dict) and _is_int(item.get("approval")) and _is_str(item.get("rule"))
        for item in value
    )


_NUMERIC_OBJECT_SCHEMA: Final = {"object.id": _is_int}
_ACCOUNT_SCHEMA: Final = {
    "data.account_id": _optional(_is_str),
    "object.id": lambda value: value is not None,
}
_SOURCE_SCHEMA: Final = {"data.source": _is_str, "data.seconds": _is_int}
_TEAM_SCHEMA: Final = {"object.label": _is_str, "data.account": _is_str}
_MEMBERSHIP_END_SCHEMA: Final = {"data.membership": _is_int, "data.role": _is_str}

_SCHEMAS: Final[Mapping[str, Mapping[str, FieldValidator]]] = {
    ReleaseEvent.DEPLOYING: _NUMERIC_OBJECT_SCHEMA,
    ReleaseEvent.VERIFYING: _NUMERIC_OBJECT_SCHEMA,
    ReleaseEvent.DEPLOYED: _NUMERIC_OBJECT_SCHEMA,
    ReleaseEvent.FAILED: _NUMERIC_OBJECT_SCHEMA,
    ReleaseEvent.ERRORED: _NUMERIC_OBJECT_SCHEMA,
    ReleaseEvent.ABORTED: _NUMERIC_OBJECT_SCHEMA,
    ReleaseEvent.SEALED: {"data.digests": _optional(_is_str_list)},
    ReleaseEvent.APPROVED: {"data.approval": _is_int, "data.roles": _optional(_is_str_list)},
    ReleaseEvent.ENDORSED: {"data.approval": _is_int},
    ReleaseEvent.ALL_RULES_MET: {
        "data.confirmations": _optional(_is_int_list),
        "data.statement_digest": _optional(_is_str),
        "data.counted": _optional(_is_counted_approvals),
    },
    ReleaseEvent.BASELINE_ACTIVATED: {
        "data.policy": _is_str,
        "data.digest": _is_str,
        "data.tiers": _is_str_list,
        "data.risk_tiers": _is_str_list,
        "data.project_ids": _is_int_list,
    },
    ReleaseEvent.EVIDENCE_ADDED: {"object.digest": _optional(_is_str)},
    DeploymentEvent.SOURCE_ADDED: _SOURCE_SCHEMA,
    DeploymentEvent.SOURCE_CHANGED: _SOURCE_SCHEMA,
    DeploymentEvent.SOURCE_RETIRED: {"data.source": _is_str},
    DeploymentEvent.SOURCE_OVERDUE: {"data.due_at": _is_timestamp},
    DeploymentEvent.FINDING_OPENED: {
        "data.finding": _is_int,
        "data.kind": _is_str,
        "data.what": _is_str,
        "data.fixed_at": _optional(_is_timestamp),
        "data.ended_at": _optional(_is_timestamp),
    },
    DeploymentEvent.REPORT_ONLY_UNREGISTERED: {"data.version": _is_str},
    CatalogEvent.PROJECT_CREATED: {"data.first_role": _optional(_is_str)},
    CatalogEvent.MEMBERSHIP_GRANTED: {
        "data.membership": _is_int,
        "data.role": _is_str,
        "data.account": _optional(_is_str),
        "data.team": _optional(_is_str),
        "data.environments": _optional(_is_str_list),
        "data.expires_at": _optional(_is_timestamp),
    },
    CatalogEvent.MEMBERSHIP_ENDED: _MEMBERSHIP_END_SCHEMA,
    CatalogEvent.MEMBERSHIP_EXPIRED: _MEMBERSHIP_END_SCHEMA,
    CatalogEvent.TEAM_MEMBER_ADDED: _TEAM_SCHEMA,
    CatalogEvent.TEAM_MEMBER_REMOVED: _TEAM_SCHEMA,
    CatalogEvent.PERSON_DEACTIVATED: _ACCOUNT_SCHEMA,
    CatalogEvent.PERSON_REACTIVATED: _ACCOUNT_SCHEMA,
    CatalogEvent.SERVICE_ACCOUNT_DEACTIVATED: _ACCOUNT_SCHEMA,
    CatalogEvent.ROLE_CHANGED: {"object.label": _is_str, "data.changed": _is_permission_change},
}
"""Field validators by event type. Other types have no fields that need validation."""


def is_well_formed(event: Event) -> bool:
    """Return whether the event has the fields that Gatehouse writes for its type."""
    return all(
        validator(get_facts_section(event.facts, part).get(name))
        for path, validator in _SCHEMAS.get(event.type, {}).items()
        for part, _, name in [path.partition(".")]
    )


def describe_malformed_event(event: Event) -> str:
    return f"Event {event.pk} ({event.type}) is malformed and was ignored. It was written outside Gatehouse."
