"""Compare two versions of a policy, section by section."""

from collections.abc import Iterable
from dataclasses import dataclass

from releases.policy.document.descriptions import PolicySection, describe_policy_sections
from releases.policy.document.document import Policy


@dataclass(frozen=True, slots=True)
class SectionChange:
    """One section in the old and the new version; None where a version lacks it."""

    name: str
    kind: str
    change: str
    old: PolicySection | None
    new: PolicySection | None


def diff_policies(old: Policy, new: Policy) -> list[SectionChange]:
    """Return all sections in the new version's order, followed by the removed ones."""
    before, after = _by_name(describe_policy_sections(old)), _by_name(describe_policy_sections(new))
    names = [*after, *(name for name in before if name not in after)]
    return [_compare_section(before.get(name), after.get(name)) for name in names]


def _by_name(sections: Iterable[PolicySection]) -> dict[tuple[str, str], PolicySection]:
    return {(section.kind, section.key): section for section in sections}


def _compare_section(old: PolicySection | None, new: PolicySection | None) -> SectionChange:
    section = new or old
    if section is None:
        raise ValueError("The section must exist in at least one version.")
    if old is None:
        change = "added"
    elif new is None:
        change = "removed"
    else:
        change = "unchanged" if old == new else "changed"
    return SectionChange(section.name, section.kind, change, old, new)
