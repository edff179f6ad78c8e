"""Before-and-after values extracted from an audit event."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from audit.parts import get_facts_section

_DIFF_KEYS: Final = frozenset({"changed", "before", "after"})
_DIFF_FIELDS_BY_TYPE: Final = {
    "releases.policy_activated": ("active policy", "policy"),
    "catalog.portal_permissions_changed": ("global permission", "after"),
}
"""By event type: the label for ``before``, and the data key that has the new value."""


@dataclass(frozen=True)
class EventFieldChange:
    """One row of a before-and-after comparison.

    Attributes:
        change: ``added``, ``removed``, ``changed`` or ``unchanged``.
        is_digest: Whether both values are digests.
    """

    name: str
    change: str
    old: str
    new: str
    is_digest: bool = False


def get_event_differences(facts: Mapping[str, Any]) -> list[EventFieldChange]:
    """Return the changes that an event records, if any."""
    data = get_facts_section(facts, "data")
    differences = list(_diff_fields(data.get("changed")))
    if "before" in data or "after" in data or _get_event_type(facts) in _DIFF_FIELDS_BY_TYPE:
        name, new = _DIFF_FIELDS_BY_TYPE.get(_get_event_type(facts), ("state", "after"))
        before, after = data.get("before"), data.get(new)
        if name == "state":
            before, after = _format_state(before), _format_state(after)
        differences += _diff_values(name, before, after)
    return differences


def get_other_event_data(facts: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the event's remaining data as (label, text) pairs."""
    data = get_facts_section(facts, "data")
    diff_keys = _DIFF_KEYS | {_DIFF_FIELDS_BY_TYPE.get(_get_event_type(facts), ("", "after"))[1]}
    return [
        (name.replace("_", " ").capitalize(), _format_value(value))
        for name, value in data.items()
        if name not in diff_keys and value not in (None, "", [], {})
    ]


def _get_event_type(facts: Mapping[str, Any]) -> str:
    return str(facts.get("type"))


def _format_state(value: Any) -> Any:
    return value.replace("_", " ") if isinstance(value, str) else value


def _diff_fields(changed: Any) -> Iterator[EventFieldChange]:
    if not isinstance(changed, Mapping):
        return
    for name, sides in changed.items():
        if isinstance(sides, list) and len(sides) == 2:  # noqa: PLR2004 -- before and after
            yield from _diff_values(name.replace("_", " "), *sides)


def _diff_values(name: str, old: Any, new: Any) -> Iterator[EventFieldChange]:
    """Yield one row, or one row per item if both values are lists."""
    if isinstance(old, list) and isinstance(new, list):
        for member in [*old, *(item for item in new if item not in old)]:
            before = _format_value(member) if member in old else ""
            yield _build_difference(name, before, _format_value(member) if member in new else "")
        return
    yield _build_difference(name, _format_value(old), _format_value(new))


def _build_difference(name: str, old: str, new: str) -> EventFieldChange:
    if old == new:
        change = "unchanged"
    elif old and new:
        change = "changed"
    else:
        change = "added" if new else "removed"
    return EventFieldChange(name, change, old, new, is_digest=old[:7] == new[:7] == "sha256:")


def _format_value(value: Any) -> str:
    if value is None:
        return ""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, list):
        return ", ".join(map(_format_value, value))
    if isinstance(value, Mapping):
        return ", ".join(
            f"{name.replace('_', ' ')} {_format_value(item)}" for name, item in value.items()
        )
    return str(value)
