"""Validate a policy document, and reject one that can never be satisfied."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from common.canonical import CanonicalizationError, NotAnInteger, canonical_bytes
from common.path_patterns import is_valid_path_pattern
from common.path_syntax import describe_foreign_syntax
from releases.policy.document.conditions import RuleCondition
from releases.policy.document.document import ApprovalRule, Policy
from releases.policy.document.gate_problems import find_gate_problems
from releases.policy.document.problems import PolicyProblem, suggest_similar_name
from releases.policy.document.schema import find_schema_problems
from releases.policy.quorum import QuorumRule, check_quorum_feasibility

# Fields that may contain line breaks.
_MULTILINE_FIELDS: Final = frozenset({"expression", "description"})
_FIRST_PRINTABLE: Final = " "


def validate(
    document: object,
    *,
    known_roles: Collection[str],
    known_evidence_kinds: Collection[str] | None = None,
) -> list[PolicyProblem]:
    """Return all problems of `document`. An empty list means that it can be published.

    `known_roles` are the roles that rules may name. `known_evidence_kinds` are the kinds that can
    be uploaded; None skips that check.
    """
    if not isinstance(document, Mapping):
        return [PolicyProblem("$", "A policy must be a JSON object.")]
    try:
        canonical_bytes(document)
    except CanonicalizationError as error:
        advice = ' Or write it as text, such as "0.05".' if isinstance(error, NotAnInteger) else ""
        return [PolicyProblem(error.path, f"The value {error.sentence}{advice}")]
    problems = find_schema_problems(document) or list(_check_control_characters("$", "", document))
    if problems:
        return problems
    policy = Policy.from_document(document)
    return [
        *_check_duplicate_names("gates", [gate.name for gate in policy.gates]),
        *_check_duplicate_names("approvals", [rule.name for rule in policy.approvals]),
        *find_gate_problems(policy.gates, known_evidence_kinds),
        *_check_soak(policy),
        *_check_standard_gates(policy),
        *_check_second_approver(document.get("separation_of_duties", {})),
        *_rule_problems("$.approvals", policy.approvals, policy, known_roles),
        *_problems_by_kind(policy, known_roles),
    ]


def _check_control_characters(path: str, name: str, value: Any) -> Iterator[PolicyProblem]:
    if isinstance(value, Mapping):
        for key, child in value.items():
            yield from _check_control_characters(f"{path}.{key}", key, child)
    elif isinstance(value, list):
        for index, child in enumerate(value):
            yield from _check_control_characters(f"{path}[{index}]", name, child)
    elif isinstance(value, str):
        allowed = "\n\t" if name in _MULTILINE_FIELDS else ""
        if any(character < _FIRST_PRINTABLE and character not in allowed for character in value):
            yield PolicyProblem(path, "The text contains a control character.")


def _check_duplicate_names(section: str, names: list[str]) -> Iterator[PolicyProblem]:
    counts: Counter[str] = Counter()
    for index, name in enumerate(names):
        if counts[name]:
            yield PolicyProblem(f"$.{section}[{index}].name", f"The name {name} is used twice.")
        counts[name] += 1


def _check_second_approver(separation: Mapping[str, Any]) -> Iterator[PolicyProblem]:
    if separation.get("second_approver") and separation.get("unknown_authors") == "allow":
        yield PolicyProblem(
            "$.separation_of_duties.second_approver",
            'A second approver replaces the block on unknown authors. Set unknown_authors to "block".',
        )


def _check_standard_gates(policy: Policy) -> Iterator[PolicyProblem]:
    names = {gate.name for gate in policy.gates if not gate.per_release}
    for index, name in enumerate(policy.standard.checked_by if policy.standard else ()):
        if name not in names:
            message = f"The policy has no gate named {name} that checks individual items."
            yield PolicyProblem(f"$.standard.checked_by[{index}]", message)


def _check_soak(policy: Policy) -> Iterator[PolicyProblem]:
    if policy.requires.soak_hours is not None and not policy.requires.verified_in:
        yield PolicyProblem(
            "$.requires.soak_hours",
            "soak_hours requires verified_in: list the environments where the release must have run.",
        )


def _problems_by_kind(policy: Policy, known_roles: Collection[str]) -> Iterator[PolicyProblem]:
    for kind, rules in (
        ("emergency", policy.emergency.approvals or ()),
        ("rollback", policy.rollback or ()),
    ):
        yield from _check_duplicate_names(f"{kind}.approvals", [rule.name for rule in rules])
        yield from _rule_problems(f"$.{kind}.approvals", rules, policy, known_roles)
    if immediate := policy.immediate_rollback:
        rule = ApprovalRule("immediate", 1, roles=immediate.roles)
        yield from _check_roles("$.rollback.immediate", rule, known_roles)


def _rule_problems(
    base_path: str, rules: tuple[ApprovalRule, ...], policy: Policy, known_roles: Collection[str]
) -> Iterator[PolicyProblem]:
    for index, rule in enumerate(rules):
        path = f"{base_path}[{index}]"
        if not (rule.roles or rule.teams or rule.users):
            yield PolicyProblem(
                path, f"The rule {rule.name} has no approvers. Specify roles, teams or users."
            )
        yield from _check_roles(path, rule, known_roles)
        if rule.when:
            yield from _check_condition(f"{path}.when", rule.when, policy)
    yield from _check_enough_users(base_path, rules)


def _check_condition(
    path: str, condition: RuleCondition, policy: Policy
) -> Iterator[PolicyProblem]:
    for index, name in enumerate(condition.gates):
        if name not in {gate.name for gate in policy.gates}:
            yield PolicyProblem(f"{path}.gates[{index}]", f"The policy has no gate named {name}.")
    for index, pattern in enumerate(condition.paths):
        if not is_valid_path_pattern(pattern):
            yield PolicyProblem(f"{path}.paths[{index}]", describe_foreign_syntax(pattern))


def _check_roles(
    path: str, rule: ApprovalRule, known_roles: Collection[str]
) -> Iterator[PolicyProblem]:
    for index, role in enumerate(rule.roles):
        if role not in known_roles:
            message = f"Unknown role {role}; {suggest_similar_name(role, known_roles)}"
            yield PolicyProblem(f"{path}.roles[{index}]", message)


def _check_enough_users(base_path: str, rules: tuple[ApprovalRule, ...]) -> Iterator[PolicyProblem]:
    """Check only rules that list users; roles and teams may gain members later."""
    feasible: list[QuorumRule[str]] = []
    for index, rule in enumerate(rules):
        if not rule.users or rule.roles or rule.teams:
            continue
        user_rule = QuorumRule(rule.name, rule.required, frozenset(rule.users))
        if alone := check_quorum_feasibility([user_rule]):
            feasible.append(user_rule)
        else:
            yield PolicyProblem(f"{base_path}[{index}].required", alone.message)
    if len({rule.name for rule in feasible}) == len(feasible):
        possibility = check_quorum_feasibility(feasible)
        if not possibility:
            yield PolicyProblem(base_path, possibility.message)
