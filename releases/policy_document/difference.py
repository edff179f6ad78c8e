"""Compare two versions of a policy, section by section."""

from collections.abc import Iterable
from dataclasses import dataclass

from releases.policy_document.document import Policy
from releases.policy_document.in_words import Section, sections_of


@dataclass(frozen=True, slots=True)
class Change:
    """One section in the old and the new version; None where a version lacks it."""

    name: str
    kind: str
    change: str
    old: Section | None
    new: Section | None


def difference(old: Policy, new: Policy) -> list[Change]:
    """Return all sections in the new version's order, followed by the removed ones."""
    before, after = _by_name(sections_of(old)), _by_name(sections_of(new))
    names = [*after, *(name for name in before if name not in after)]
    return [_change(before.get(name), after.get(name)) for name in names]


def _by_name(sections: Iterable[Section]) -> dict[tuple[str, str], Section]:
    return {(section.kind, section.key): section for section in sections}


def _change(old: Section | None, new: Section | None) -> Change:
    section = new or old
    if section is None:
        raise ValueError("The section must exist in at least one version.")
    if old is None:
        change = "added"
    elif new is None:
        change = "removed"
    else:
        change = "unchanged" if old == new else "changed"
    return Change(section.name, section.kind, change, old, new)
