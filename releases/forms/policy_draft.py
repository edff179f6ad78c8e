"""Summarize and edit a draft policy: its requirements and who could approve under it today."""

import copy
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Environment
from catalog.zones import format_local_time
from releases.approvals.eligibility import EligibleApprovers, find_rule_members
from releases.forms.policy_rules.fields import PathsField
from releases.policy.document import ApprovalRule, Policy
from releases.policy.document.descriptions import (
    describe_approvers,
    describe_gates,
    describe_promotion_requirements,
    describe_time_limits,
)
from releases.policy.document.rule_groups import group_rules_by_condition
from releases.policy.document.schema import find_schema_problems
from releases.policy.quorum import QuorumRule, check_quorum_feasibility

_LIST_FIELDS: Final = frozenset({"gates", "approvals"})
"""Document fields that are lists of rules. Other fields keep their rules under ``approvals``."""
_PRIOR_VERIFICATION_TITLE: Final = "Prior verification in other environments"
MISSING_RULE_MESSAGE: Final = (
    "The policy does not contain that rule. Reload the page and try again."
)

APPROVAL_SCOPES: Final = {
    "approvals": "all changes",
    "emergency": "emergency changes (instead of the default rules)",
    "rollback": "rollbacks (instead of the default rules)",
}
"""The document fields that contain approval rules, and the changes that each applies to."""

_CONDITION_FIELDS: Final = ("compare", "licenses", "fairness", "reproducibility", "code_review")
"""Gate fields that can be used instead of an expression."""


@dataclass(frozen=True)
class ApprovalRuleSummary:
    """An approval rule and the users who could satisfy it today.

    Attributes:
        key: Identifies the rule for removal.
        scope: The changes that the rule applies to.
        description: A description of the rule.
        approvers: The approvers' names. Absent users come last, with their return date.
    """

    key: str
    title: str
    scope: str
    description: str
    approvers: Sequence[str]


def list_requirements(document: Any, policy: Policy | None = None) -> dict[str, dict[str, str]]:
    """Return the document's requirements, by the key that removes each one.

    Args:
        document: The document being edited, which may be invalid.
        policy: The parsed document, if it is valid. Descriptions are empty without it.
    """
    if not isinstance(document, dict):
        return {}
    descriptions = (
        [" ".join(summary.sentences) for summary in describe_gates(policy)] if policy else []
    )
    requirements = {
        f"gates:{index}": {
            "title": get_rule_title(gate),
            "rule": str(gate.get("expression", "")),
            "sentence": descriptions[index] if descriptions else "",
        }
        for index, gate in enumerate(get_rule_list(document, "gates"))
        if isinstance(gate, dict)
    }
    if document.get("requires"):
        requirements["requires"] = {
            "title": _PRIOR_VERIFICATION_TITLE,
            "rule": "",
            "sentence": " ".join(describe_promotion_requirements(policy)) if policy else "",
        }
    return requirements


def summarize_approval_rules(
    policy: Policy, environment: Environment | None
) -> tuple[list[ApprovalRuleSummary], list[str]]:
    """Return the approval rules with their current approvers, and warnings about too few approvers."""
    now = timezone.now()
    summaries, warnings = [], []
    for kind, rules in _iter_approval_rules(policy):
        approvers = find_rule_members(environment, rules) if environment and rules else None
        summaries += [
            ApprovalRuleSummary(
                key=f"{kind}:{index}",
                title=rule.title or rule.name,
                scope="matching changes"
                if rule.when and kind == "approvals"
                else APPROVAL_SCOPES[kind],
                description=describe_approvers(rule),
                approvers=_format_approver_names(approvers, rule.name, now) if approvers else (),
            )
            for index, rule in enumerate(rules)
        ]
        if approvers:
            warnings += [
                check_quorum_feasibility(_exclude_absent_users(approvers, group, now)).message
                for group in group_rules_by_condition(rules)
            ]
    return summaries, list(dict.fromkeys(filter(None, warnings)))


def _exclude_absent_users(
    approvers: EligibleApprovers, rules: Sequence[ApprovalRule], now: datetime
) -> list[QuorumRule[int]]:
    """Return the quorum rules without absent users."""
    away = {person for person in approvers.away if approvers.away_until(person, now)}
    return [replace(rule, eligible=rule.eligible - away) for rule in approvers.quorum_rules(rules)]


def describe_draft_time_limits(policy: Policy) -> list[str]:
    """Describe the policy's time limits."""
    hours = policy.emergency.review_within_hours
    return [*describe_time_limits(policy), f"Emergency changes must be reviewed within {hours} h."]


def remove_requirement(document: Any, key: str) -> tuple[Any, str]:
    """Remove a requirement and return the new document and the requirement's title.

    Raises:
        InvalidInput: The requirement does not exist, or another setting depends on it.
    """
    updated = copy.deepcopy(document) if isinstance(document, dict) else {}
    if key == "requires" and updated.pop("requires", None):
        return updated, _PRIOR_VERIFICATION_TITLE
    field, _, index = key.partition(":")
    rules = get_rule_list(updated, field)
    if index not in map(str, range(len(rules))):
        raise InvalidInput(MISSING_RULE_MESSAGE)
    removed = rules.pop(int(index))
    if field == "gates" and not find_schema_problems(document):
        _check_gate_unused(Policy.from_document(document), removed)
    if not rules and field not in _LIST_FIELDS:
        # An empty list would require no approval. Without the list, the default rules apply.
        del updated[field]["approvals"]
        if field == "rollback" and "immediate" not in updated[field] and updated.pop(field):
            raise InvalidInput(
                "Removing this rule would allow rollbacks without approval. If you intend that, "
                "edit the JSON document below."
            )
    return updated, get_rule_title(removed)


def _check_gate_unused(policy: Policy, gate: Mapping[str, Any]) -> None:
    dependents = [
        f"the approval rule “{rule.title or rule.name}”"
        for rule in policy.all_approval_rules
        if rule.when and gate["name"] in rule.when.gates
    ]
    if policy.standard and gate["name"] in policy.standard.checked_by:
        dependents.append("“Standard changes”")
    if dependents:
        raise InvalidInput(
            f"Cannot remove “{get_rule_title(gate)}”, because it is a condition of "
            f"{' and '.join(dependents)}. Select Edit there, and clear this gate first."
        )


def set_bot_paths(document: Any, login: str, paths: str) -> tuple[Any, str]:
    """Return the document with the bot's paths in every code review gate, and a confirmation message.

    Raises:
        InvalidInput: the login is missing, or the document has no such gate.
    """
    changed = copy.deepcopy(document) if isinstance(document, dict) else {}
    gates = [gate for gate in get_rule_list(changed, "gates") if isinstance(gate, dict)]
    checks = [gate["code_review"] for gate in gates if isinstance(gate.get("code_review"), dict)]
    if not (login and checks):
        raise InvalidInput(
            "Enter the bot's username." if checks else "Add a code review gate first."
        )
    try:
        names = PathsField().clean(paths)
    except ValidationError as error:
        raise InvalidInput(error.messages[0]) from None
    for check in checks:
        bots = [row for row in get_rule_list(check, "bots") if isinstance(row, dict)]
        check["bots"] = [row for row in bots if str(row.get("login")).lower() != login.lower()]
        check["bots"] += [{"login": login, "paths": names}] if names else []
    return changed, f"{login} may push to {', '.join(names)}." if names else f"Removed {login}."


def format_gate_condition(gate: Mapping[str, Any]) -> str:
    """Return the gate's condition as it appears in the document."""
    if "expression" in gate:
        return str(gate["expression"])
    condition = {name: gate[name] for name in _CONDITION_FIELDS if name in gate}
    return json.dumps(condition, ensure_ascii=False)


def get_rule_list(document: Mapping[str, Any], field: str) -> list[Any]:
    """Return the gates or the approval rules under a field. The list is not a copy."""
    value = document.get(field)
    if field not in _LIST_FIELDS and isinstance(value, dict):
        value = value.get("approvals")
    return value if isinstance(value, list) else []


def get_rule_title(rule: Any) -> str:
    return str(rule.get("title") or rule.get("name")) if isinstance(rule, dict) else str(rule)


def _iter_approval_rules(policy: Policy) -> Iterator[tuple[str, Sequence[ApprovalRule]]]:
    """Yield each ``APPROVAL_SCOPES`` key with its approval rules."""
    yield "approvals", policy.approvals
    yield "emergency", policy.emergency.approvals or ()
    yield "rollback", policy.rollback or ()


def _format_approver_names(approvers: EligibleApprovers, rule: str, now: datetime) -> list[str]:
    candidates = [
        (approvers.away_until(user_id, now), approvers.people[user_id])
        for user_id in approvers.holders[rule]
    ]
    return [
        f"{person.display_name} (away until {format_local_time(until)})"
        if until
        else person.display_name
        for until, person in sorted(
            candidates, key=lambda candidate: (bool(candidate[0]), candidate[1].display_name)
        )
    ]
