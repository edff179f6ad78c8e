"""Editing an input of a rule so that the rule stops applying needs permission over that rule.

An action lists the rules before and after its edit and compares the lists, so it does not need to know which
inputs a rule reads. The rules come from a higher layer, through ``RULE_SOURCE``.
"""

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Protocol

from catalog.errors import NotPermitted
from catalog.models import Environment, Project, User
from catalog.permissions import GlobalPermission, Permission, has_global_permission, has_permission
from common.hooks import Hook


@dataclass(frozen=True, kw_only=True)
class ScopedRule:
    """A freeze, change window, baseline or policy condition, as it applies to one environment.

    Attributes:
        key: differs whenever the rule could have a different effect.
        permission: the permission needed to change the rule itself.
        held_on: where that permission is needed; empty for a global permission.
        is_enforced: False in a report-only environment.
    """

    key: Hashable
    is_enforced: bool = True
    title: str = field(compare=False)
    permission: Permission | GlobalPermission = field(compare=False)
    held_on: Sequence[Project | Environment] = field(default=(), compare=False)
    is_baseline: bool = field(default=False, compare=False)
    requires_protection: bool = field(default=False, compare=False)
    reads_model_tiers: bool = field(default=False, compare=False)

    def can_be_changed_by(self, user: User) -> bool:
        """Return whether the user has permission over this rule."""
        if isinstance(self.permission, GlobalPermission):
            return has_global_permission(user, self.permission)
        return all(has_permission(user, self.permission, target) for target in self.held_on)


class RuleSource(Protocol):
    """The module that knows the calendar and the policies."""

    def find_rules(self, environment: Environment) -> list[ScopedRule]:
        """Return the rules that apply to the saved environment."""

    def filter_by_code_review(self, environments: Sequence[Environment]) -> list[Environment]:
        """Return the environments with a code review gate."""

    def filter_by_approver_group(
        self, environments: Sequence[Environment], *, role: str = "", team: str = ""
    ) -> list[Environment]:
        """Return the environments with an approval rule that names the role or the team."""


RULE_SOURCE: Final = Hook[RuleSource]("environment rules", setting="ENVIRONMENT_RULES")


def load_rule_source() -> RuleSource:
    return RULE_SOURCE.load()


def authorize_rule_scope_change(
    before: Iterable[ScopedRule], after: Iterable[ScopedRule], *, by: User
) -> list[ScopedRule]:
    """Return the rules that an edit escapes. A report-only environment also escapes those that it enters.

    Raises:
        NotPermitted: the user could not change one of those rules directly.
    """
    old, new = dict.fromkeys(before), dict.fromkeys(after)
    escaped = [
        rule for rule in old if rule not in new and replace(rule, is_enforced=True) not in new
    ]
    escaped += [rule for rule in new if rule not in old and not rule.is_enforced]
    for rule in escaped:
        if not rule.can_be_changed_by(by):
            codename = rule.permission.value.partition(".")[2]
            raise NotPermitted(
                f"This change would bypass {rule.title}. It requires the {codename} permission for that "
                "rule. Ask a user who has it to make the change.",
                extra={"permission": codename},
            )
    return escaped


def describe_rules_no_longer_applied(escaped: Iterable[ScopedRule]) -> dict[str, list[str]]:
    """Return the diff field that warns the reviewer about escaped rules."""
    titles = sorted({rule.title for rule in escaped})
    return {"bypasses": titles} if titles else {}


def get_review_permission(escaped: Iterable[ScopedRule]) -> Permission | GlobalPermission:
    """Return what qualifies a reviewer: leaving the scope of a baseline needs a second policy author."""
    if any(rule.is_baseline for rule in escaped):
        return GlobalPermission.EDIT_POLICIES
    return Permission.MANAGE_PROJECT
