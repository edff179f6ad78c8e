"""Separation-of-duties conflicts: risky combinations of permissions held by one account.

Conflicts are warnings for reviewers, not errors, because each can be legitimate. Hard rules, such
as the ban on approving your own change, apply regardless of permissions.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from assurance.access.rights import EDIT_POLICIES, MANAGE_PEOPLE, Place, Right, Way
from catalog.models import User
from catalog.permissions import Permission

_SIGNS: Final = Permission.APPROVE_CHANGE.codename
_ASKS: Final = Permission.SUBMIT_CHANGE.codename
_CHOOSES: Final = Permission.ACTIVATE_POLICY.codename
_GIVES_ROLES: Final = Permission.MANAGE_MEMBERS.codename
_DESCRIPTIONS: Final = {
    "asks-and-signs-all": "can request changes and approve for every approval rule ({rules})",
    "several-rules": "can approve for several rules ({rules}), though only for one per change",
    "chooses-policy-and-signs": "can both activate policies and approve changes",
    "writes-and-chooses-policy": "can both edit and activate policies",
    "administers-and-signs": "can both assign approver roles and approve changes",
    "machine-with-signing-role": "is a service account with an approver role, but cannot approve",
}


def describe_conflict(name: str, signed_text: str) -> str:
    """Return the display text for a conflict, including one stored in a signed review."""
    rules = signed_text.partition("(")[2].rpartition(")")[0]
    return _DESCRIPTIONS[name].format(rules=rules)


@dataclass(frozen=True, kw_only=True)
class Combination:
    """A separation-of-duties conflict.

    Attributes:
        name: A stable, machine-readable identifier.
        environment: The environment name, or empty if the conflict applies to all.
        signed_text: The wording in review documents. It is hashed, so it must not change.
        keys: The keys of the grants that cause the conflict.
    """

    name: str
    account: User
    environment: str
    signed_text: str
    keys: frozenset[str]

    @property
    def sentence(self) -> str:
        """The description that is displayed after the account's name."""
        return describe_conflict(self.name, self.signed_text)

    @property
    def document(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "sentence": self.signed_text,
            "account": self.account.pseudonym,
            "environment": self.environment or None,
            "rights": sorted(self.keys),
        }


@dataclass(frozen=True)
class _Hand:
    """One account's grants in one environment."""

    account: User
    place: Place
    rights: Sequence[Right]

    @property
    def verbs(self) -> frozenset[str]:
        return frozenset(verb for right in self.rights for verb in right.verbs)

    @property
    def rules(self) -> list[str]:
        """The titles of this environment's approval rules that the account can satisfy."""
        suffix = f" in {self.place.environment.name}"
        counted = {
            rule_label
            for right in self.rights
            for rule_label in right.counts_for
            if rule_label.endswith(suffix)
        }
        return [
            rule.title or rule.name
            for rule in self.place.rules
            if f"{rule.title or rule.name}{suffix}" in counted
        ]

    def with_verbs(self, *verbs: str) -> frozenset[str]:
        return frozenset(right.key for right in self.rights if right.verbs & set(verbs))


def combinations_in(rights: Sequence[Right], places: Sequence[Place]) -> list[Combination]:
    """Return the conflicts, ordered by account and promotion order."""
    by_account: Mapping[int, list[Right]] = defaultdict(list)
    for right in rights:
        by_account[right.account.pk].append(right)
    conflicts: list[Combination] = []
    for account_grants in by_account.values():
        for place in places:
            grants = [
                right for right in account_grants if place.environment.name in right.environments
            ]
            access = _Hand(account_grants[0].account, place, grants)
            conflicts.extend(conflict for rule in _RULES for conflict in rule(access))
    return _merged(conflicts, places)


def _asks_and_signs_all(access: _Hand) -> Iterator[Combination]:
    rules = access.rules
    if _ASKS in access.verbs and rules and len(rules) == len(access.place.rules):
        yield _odd(
            access,
            "asks-and-signs-all",
            f"asks for changes and counts for every approval rule ({', '.join(rules)})",
            access.with_verbs(_ASKS, _SIGNS),
        )


def _several_rules(access: _Hand) -> Iterator[Combination]:
    rules = access.rules
    if len(rules) > 1:
        yield _odd(
            access,
            "several-rules",
            f"counts for {len(rules)} approval rules ({', '.join(rules)}), one of them at a time",
            access.with_verbs(_SIGNS),
        )


def _chooses_and_signs(access: _Hand) -> Iterator[Combination]:
    if _SIGNS in access.verbs and access.account.is_person and _CHOOSES in access.verbs:
        yield _odd(
            access,
            "chooses-policy-and-signs",
            "chooses the policy and signs under it",
            access.with_verbs(_CHOOSES, _SIGNS),
        )


def _writes_and_chooses(access: _Hand) -> Iterator[Combination]:
    by_role = [right for right in access.rights if right.way != Way.SUPERUSER]
    verbs = {verb for right in by_role for verb in right.verbs}
    if {EDIT_POLICIES, _CHOOSES} <= verbs:
        yield _odd(
            access,
            "writes-and-chooses-policy",
            "writes policies and puts them in force",
            access.with_verbs(EDIT_POLICIES, _CHOOSES),
        )


def _administers_and_signs(access: _Hand) -> Iterator[Combination]:
    if _SIGNS in access.verbs and access.account.is_person and _gives_access(access):
        yield _odd(
            access,
            "administers-and-signs",
            "decides who may sign, and signs",
            access.with_verbs(_GIVES_ROLES, MANAGE_PEOPLE, _SIGNS),
        )


def _gives_access(access: _Hand) -> bool:
    return bool({_GIVES_ROLES, MANAGE_PEOPLE} & access.verbs)


def _machine_signs(access: _Hand) -> Iterator[Combination]:
    if _SIGNS in access.verbs and not access.account.is_person:
        yield _odd(
            access,
            "machine-with-signing-role",
            "is a machine with a role that signs; Gatehouse withholds the signing",
            access.with_verbs(_SIGNS),
        )


_RULES: Final[Sequence[Callable[[_Hand], Iterator[Combination]]]] = (
    _asks_and_signs_all,
    _several_rules,
    _chooses_and_signs,
    _writes_and_chooses,
    _administers_and_signs,
    _machine_signs,
)


def _odd(access: _Hand, name: str, text: str, keys: frozenset[str]) -> Combination:
    return Combination(
        name=name,
        account=access.account,
        environment=access.place.environment.name,
        signed_text=text,
        keys=keys,
    )


def _merged(conflicts: Sequence[Combination], places: Sequence[Place]) -> list[Combination]:
    """Merge a conflict that occurs in every environment into a single entry."""
    groups: dict[tuple[int, str, str], list[Combination]] = defaultdict(list)
    for conflict in conflicts:
        groups[conflict.account.pk, conflict.name, conflict.signed_text].append(conflict)
    merged: list[Combination] = []
    for group in groups.values():
        if len(group) == len(places) > 1:
            keys = frozenset(key for conflict in group for key in conflict.keys)
            first = group[0]
            merged.append(
                Combination(
                    name=first.name,
                    account=first.account,
                    environment="",
                    signed_text=first.signed_text,
                    keys=keys,
                )
            )
        else:
            merged.extend(group)
    return merged
