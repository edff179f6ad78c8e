"""Validate a policy document, and reject one that can never be satisfied."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from common.canonical import NotCanonical, canonical_bytes
from releases.policy_document.document import ApprovalRule, Policy
from releases.policy_document.gate_problems import gate_problems
from releases.policy_document.problems import PolicyProblem, hint
from releases.policy_document.shape import shape_problems
from releases.quorum import Rule, could_ever_be_met

# Fields that may contain line breaks.
_LONG_TEXTS: Final = frozenset({"expression", "description"})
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
    except NotCanonical as error:
        advice = (
            ' or write it as text, such as "0.05".' if error.sentence.endswith("integer.") else ""
        )
        message = error.sentence.removesuffix(".") if advice else error.sentence
        return [PolicyProblem(error.path, f"The value {message}{advice}")]
    problems = shape_problems(document) or list(_control_characters("$", "", document))
    if problems:
        return problems
    policy = Policy.from_document(document)
    return [
        *_named_twice("gates", [gate.name for gate in policy.gates]),
        *_named_twice("approvals", [rule.name for rule in policy.approvals]),
        *gate_problems(policy.gates, known_evidence_kinds),
        *_soak(policy),
        *_rule_problems("$.approvals", policy.approvals, known_roles),
        *_problems_by_kind(policy, known_roles),
    ]


def _control_characters(path: str, name: str, value: Any) -> Iterator[PolicyProblem]:
    if isinstance(value, Mapping):
        for key, child in value.items():
            yield from _control_characters(f"{path}.{key}", key, child)
    elif isinstance(value, list):
        for index, child in enumerate(value):
            yield from _control_characters(f"{path}[{index}]", name, child)
    elif isinstance(value, str):
        allowed = "\n\t" if name in _LONG_TEXTS else ""
        if any(character < _FIRST_PRINTABLE and character not in allowed for character in value):
            yield PolicyProblem(path, "The text contains a control character.")


def _named_twice(section: str, names: list[str]) -> Iterator[PolicyProblem]:
    counts: Counter[str] = Counter()
    for index, name in enumerate(names):
        if counts[name]:
            yield PolicyProblem(f"$.{section}[{index}].name", f"The name {name} is used twice.")
        counts[name] += 1


def _soak(policy: Policy) -> Iterator[PolicyProblem]:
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
        yield from _named_twice(f"{kind}.approvals", [rule.name for rule in rules])
        yield from _rule_problems(f"$.{kind}.approvals", rules, known_roles)


def _rule_problems(
    base_path: str, rules: tuple[ApprovalRule, ...], known_roles: Collection[str]
) -> Iterator[PolicyProblem]:
    for index, rule in enumerate(rules):
        path = f"{base_path}[{index}]"
        if not (rule.roles or rule.teams or rule.users):
            yield PolicyProblem(
                path, f"The rule {rule.name} has no approvers. Specify roles, teams or users."
            )
        yield from _unknown_roles(path, rule, known_roles)
    yield from _too_few_people(base_path, rules)


def _unknown_roles(
    path: str, rule: ApprovalRule, known_roles: Collection[str]
) -> Iterator[PolicyProblem]:
    for index, role in enumerate(rule.roles):
        if role not in known_roles:
            message = f"Unknown role {role}; {hint(role, known_roles)}"
            yield PolicyProblem(f"{path}.roles[{index}]", message)


def _too_few_people(base_path: str, rules: tuple[ApprovalRule, ...]) -> Iterator[PolicyProblem]:
    """Check only rules that list users; roles and teams may gain members later."""
    feasible: list[Rule[str]] = []
    for index, rule in enumerate(rules):
        if not rule.users or rule.roles or rule.teams:
            continue
        user_rule = Rule(rule.name, rule.required, frozenset(rule.users))
        if alone := could_ever_be_met([user_rule]):
            feasible.append(user_rule)
        else:
            yield PolicyProblem(f"{base_path}[{index}].required", alone.sentence)
    if len({rule.name for rule in feasible}) == len(feasible):
        possibility = could_ever_be_met(feasible)
        if not possibility:
            yield PolicyProblem(base_path, possibility.sentence)
