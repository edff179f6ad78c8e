"""Before-and-after values extracted from an audit event."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from audit.parts import part_of

_DRAWN: Final = frozenset({"changed", "before", "after"})
_BEFORE_OF: Final = {
    "releases.policy_activated": ("active policy", "policy"),
    "catalog.portal_permissions_changed": ("global permission", "after"),
}
"""By event type: the label for ``before``, and the data key that has the new value."""


@dataclass(frozen=True)
class Difference:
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


def differences_of(facts: Mapping[str, Any]) -> list[Difference]:
    """Return the changes that an event records, if any."""
    data = part_of(facts, "data")
    differences = list(_fields(data.get("changed")))
    if "before" in data or "after" in data or _kind(facts) in _BEFORE_OF:
        name, new = _BEFORE_OF.get(_kind(facts), ("state", "after"))
        before, after = data.get("before"), data.get(new)
        if name == "state":
            before, after = _state(before), _state(after)
        differences += _sides(name, before, after)
    return differences


def other_facts(facts: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the event's remaining data as (label, text) pairs."""
    data = part_of(facts, "data")
    diff_keys = _DRAWN | {_BEFORE_OF.get(_kind(facts), ("", "after"))[1]}
    return [
        (name.replace("_", " ").capitalize(), _text(value))
        for name, value in data.items()
        if name not in diff_keys and value not in (None, "", [], {})
    ]


def _kind(facts: Mapping[str, Any]) -> str:
    return str(facts.get("type"))


def _state(value: Any) -> Any:
    return value.replace("_", " ") if isinstance(value, str) else value


def _fields(changed: Any) -> Iterator[Difference]:
    if not isinstance(changed, Mapping):
        return
    for name, sides in changed.items():
        if isinstance(sides, list) and len(sides) == 2:  # noqa: PLR2004 -- before and after
            yield from _sides(name.replace("_", " "), *sides)


def _sides(name: str, old: Any, new: Any) -> Iterator[Difference]:
    """Yield one row, or one row per item if both values are lists."""
    if isinstance(old, list) and isinstance(new, list):
        for member in [*old, *(item for item in new if item not in old)]:
            before = _text(member) if member in old else ""
            yield _row(name, before, _text(member) if member in new else "")
        return
    yield _row(name, _text(old), _text(new))


def _row(name: str, old: str, new: str) -> Difference:
    if old == new:
        change = "unchanged"
    elif old and new:
        change = "changed"
    else:
        change = "added" if new else "removed"
    return Difference(name, change, old, new, is_digest=old[:7] == new[:7] == "sha256:")


def _text(value: Any) -> str:
    if value is None:
        return ""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, list):
        return ", ".join(map(_text, value))
    if isinstance(value, Mapping):
        return ", ".join(f"{name.replace('_', ' ')} {_text(item)}" for name, item in value.items())
    return str(value)
