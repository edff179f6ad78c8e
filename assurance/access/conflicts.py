"""Separation-of-duties conflicts: risky combinations of permissions held by one account.

Conflicts are warnings for reviewers, not errors, because each can be legitimate. Hard rules, such
as the ban on approving your own change, apply regardless of permissions.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from assurance.access.grants import (
    EDIT_POLICIES_PERMISSION,
    MANAGE_USERS_PERMISSION,
    AccessGrant,
    EnvironmentRules,
    GrantSource,
)
from catalog.models import User
from catalog.permissions import Permission

_APPROVE: Final = Permission.APPROVE_CHANGE.codename
_SUBMIT: Final = Permission.SUBMIT_CHANGE.codename
_ACTIVATE_POLICY: Final = Permission.ACTIVATE_POLICY.codename
_MANAGE_MEMBERS: Final = Permission.MANAGE_MEMBERS.codename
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
class AccessConflict:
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
class _AccountAccess:
    """One account's grants in one environment."""

    account: User
    place: EnvironmentRules
    rights: Sequence[AccessGrant]

    @property
    def verbs(self) -> frozenset[str]:
        return frozenset(verb for right in self.rights for verb in right.verbs)

    @property
    def rules(self) -> list[str]:
        """The titles of this environment's approval rules that the account can satisfy."""
        counted = [entry for right in self.rights for entry in right.approval_rules]
        return [
            rule.title or rule.name
            for rule in self.place.rules
            if (rule, self.place.environment.name) in counted
        ]

    def get_grant_keys(self, *verbs: str) -> frozenset[str]:
        return frozenset(right.key for right in self.rights if right.verbs & set(verbs))


def find_access_conflicts(
    rights: Sequence[AccessGrant], places: Sequence[EnvironmentRules]
) -> list[AccessConflict]:
    """Return the conflicts, ordered by account and promotion order."""
    by_account: Mapping[int, list[AccessGrant]] = defaultdict(list)
    for right in rights:
        by_account[right.account.pk].append(right)
    conflicts: list[AccessConflict] = []
    for account_grants in by_account.values():
        for place in places:
            grants = [
                right for right in account_grants if place.environment.name in right.environments
            ]
            access = _AccountAccess(account_grants[0].account, place, grants)
            conflicts.extend(conflict for rule in _CONFLICT_CHECKS for conflict in rule(access))
    return _merge_conflicts(conflicts, places)


def _check_requester_approves_all(access: _AccountAccess) -> Iterator[AccessConflict]:
    rules = access.rules
    if _SUBMIT in access.verbs and rules and len(rules) == len(access.place.rules):
        yield _build_conflict(
            access,
            "asks-and-signs-all",
            f"asks for changes and counts for every approval rule ({', '.join(rules)})",
            access.get_grant_keys(_SUBMIT, _APPROVE),
        )


def _check_multiple_rules(access: _AccountAccess) -> Iterator[AccessConflict]:
    rules = access.rules
    if len(rules) > 1:
        yield _build_conflict(
            access,
            "several-rules",
            f"counts for {len(rules)} approval rules ({', '.join(rules)}), one of them at a time",
            access.get_grant_keys(_APPROVE),
        )


def _check_policy_activator_approves(access: _AccountAccess) -> Iterator[AccessConflict]:
    if _APPROVE in access.verbs and access.account.is_person and _ACTIVATE_POLICY in access.verbs:
        yield _build_conflict(
            access,
            "chooses-policy-and-signs",
            "chooses the policy and signs under it",
            access.get_grant_keys(_ACTIVATE_POLICY, _APPROVE),
        )


def _check_policy_author_activates(access: _AccountAccess) -> Iterator[AccessConflict]:
    by_role = [right for right in access.rights if right.way != GrantSource.SUPERUSER]
    verbs = {verb for right in by_role for verb in right.verbs}
    if {EDIT_POLICIES_PERMISSION, _ACTIVATE_POLICY} <= verbs:
        yield _build_conflict(
            access,
            "writes-and-chooses-policy",
            "writes policies and puts them in force",
            access.get_grant_keys(EDIT_POLICIES_PERMISSION, _ACTIVATE_POLICY),
        )


def _check_admin_approves(access: _AccountAccess) -> Iterator[AccessConflict]:
    if _APPROVE in access.verbs and access.account.is_person and _can_grant_access(access):
        yield _build_conflict(
            access,
            "administers-and-signs",
            "decides who may sign, and signs",
            access.get_grant_keys(_MANAGE_MEMBERS, MANAGE_USERS_PERMISSION, _APPROVE),
        )


def _can_grant_access(access: _AccountAccess) -> bool:
    return bool({_MANAGE_MEMBERS, MANAGE_USERS_PERMISSION} & access.verbs)


def _check_service_account_approves(access: _AccountAccess) -> Iterator[AccessConflict]:
    if _APPROVE in access.verbs and not access.account.is_person:
        yield _build_conflict(
            access,
            "machine-with-signing-role",
            "is a machine with a role that signs; Gatehouse withholds the signing",
            access.get_grant_keys(_APPROVE),
        )


_CONFLICT_CHECKS: Final[Sequence[Callable[[_AccountAccess], Iterator[AccessConflict]]]] = (
    _check_requester_approves_all,
    _check_multiple_rules,
    _check_policy_activator_approves,
    _check_policy_author_activates,
    _check_admin_approves,
    _check_service_account_approves,
)


def _build_conflict(
    access: _AccountAccess, name: str, text: str, keys: frozenset[str]
) -> AccessConflict:
    return AccessConflict(
        name=name,
        account=access.account,
        environment=access.place.environment.name,
        signed_text=text,
        keys=keys,
    )


def _merge_conflicts(
    conflicts: Sequence[AccessConflict], places: Sequence[EnvironmentRules]
) -> list[AccessConflict]:
    """Merge a conflict that occurs in every environment into a single entry."""
    groups: dict[tuple[int, str, str], list[AccessConflict]] = defaultdict(list)
    for conflict in conflicts:
        groups[conflict.account.pk, conflict.name, conflict.signed_text].append(conflict)
    merged: list[AccessConflict] = []
    for group in groups.values():
        if len(group) == len(places) > 1:
            keys = frozenset(key for conflict in group for key in conflict.keys)
            first = group[0]
            merged.append(
                AccessConflict(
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
