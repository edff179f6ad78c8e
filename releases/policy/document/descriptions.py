"""Human-readable descriptions of a policy, one sentence per requirement."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final

from releases.gates.checks import (
    ComparisonCheck,
    DigestStrength,
    FairnessCheck,
    LicenseCheck,
    MetricThreshold,
    NoChampionAction,
    SmallSliceAction,
    UnknownLicenseAction,
)
from releases.gates.comparison import format_decimal
from releases.gates.fairness import describe_fairness_rule
from releases.gates.gate import (
    Gate,
    GateArtifactSelector,
    GateFailureAction,
    InconclusiveReportAction,
)
from releases.gates.messages import format_report_name
from releases.gates.references import reads_variable
from releases.gates.reproducibility import CHECK_TITLES
from releases.policy.document.conditions import CONFIGURATION_KIND, RuleCondition
from releases.policy.document.document import ApprovalRule, Policy, UnknownAuthorsAction
from releases.policy.document.rule_groups import group_rules_by_condition

_ARTIFACT_KIND_LABELS: Final = {
    "image": "container image",
    "model": "model",
    "prompt": "prompt",
    "hosted_model": "hosted model",
    "dataset": "dataset",
    "package": "package",
    "chart": "chart",
    "file": "file",
}
_HOURS_PER_DAY: Final = 24
_NO_SELF_APPROVAL: Final = (
    "The requester, the release creator and the authors cannot approve their own change."
)
_CROSS_REVIEW: Final = (
    "Authors and trainers may approve, but their own work needs other approvers. Requesters, release "
    "creators and registrars cannot approve; they can endorse other people's work."
)
_UNKNOWN_AUTHORS: Final = {
    UnknownAuthorsAction.BLOCK: "Approval is blocked while the author of an item is unknown.",
    UnknownAuthorsAction.SECOND_APPROVER: "A change with an unknown author needs two different people.",
    UnknownAuthorsAction.ALLOW: "Approval is allowed even if the author of an item is unknown.",
}
# The conventional order of fields; the database does not preserve any.
_FIELD_ORDER: Final = (
    "schema", "description", "gates", "requires", "approvals", "standard", "emergency", "rollback",
    "separation_of_duties", "reauthentication",
    "approval_ttl_hours", "request_ttl_hours", "review_within_hours",
    "missed_start_hours", "newer_supersedes", "risk_tiers", "touches", "max_artifacts", "largest_jump",
    "checked_by", "immediate", "skip_prerequisites",
    "name", "title", "applies_to", "kinds", "artifacts", "model_risk_tiers",
    "evidence", "per_release", "require_ci",
    "excused_by", "expression", "code_review", "bots", "login", "paths", "compare",
    "reproducibility", "fairness", "metrics", "no_champion", "metric", "dataset", "slice",
    "deployed_versions", "not_comparable", "greater_is_better",
    "threshold", "min_absolute_change", "min_relative_change", "checks", "dataset_strength", "preset",
    "min_ratio", "max_difference", "min_n", "attributes", "small_slices",
    "licenses", "allow", "deny", "unknown", "except", "on_fail", "on_inconclusive",
    "satisfied_by", "max_age_hours", "required", "roles", "teams", "users", "when", "within_hours",
    "verified_in", "soak_hours", "unknown_authors", "second_approver", "authors",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class PolicySection:
    """One part of a policy: a gate, an approval rule or a setting."""

    kind: str
    key: str
    name: str
    sentences: tuple[str, ...]
    expression: str = ""
    remedy: str = ""


def order_policy_fields(document: Any) -> Any:
    if isinstance(document, Mapping):
        known = [name for name in _FIELD_ORDER if name in document]
        rest = [name for name in document if name not in _FIELD_ORDER]
        return {name: order_policy_fields(document[name]) for name in [*known, *rest]}
    if isinstance(document, list):
        return [order_policy_fields(child) for child in document]
    return document


def describe_gates(policy: Policy) -> list[PolicySection]:
    return [_describe_gate(gate) for gate in policy.gates]


def describe_approval_rules(policy: Policy) -> list[PolicySection]:
    return [
        PolicySection(
            "Approval rule", rule.name, rule.title or rule.name, (describe_approvers(rule),)
        )
        for rule in policy.approvals
    ]


def get_required_reports(policy: Policy, kind: str) -> list[str]:
    """Return the display names of the reports required for an artifact of that kind."""
    gates = (gate for gate in policy.gates if kind in (gate.applies_to.kinds or [kind]))
    return list(dict.fromkeys(format_report_name(gate.evidence) for gate in gates if gate.evidence))


def summarize_requirements(policy: Policy, kind: str) -> str:
    """Summarize the reports for an artifact of that kind, the other gates, and the approvals."""
    requirements = []
    if reports := get_required_reports(policy, kind):
        requirements.append(f"{len(reports)} reports" if reports[1:] else f"1 {reports[0]}")
    others = [
        gate.name
        for gate in policy.gates
        if not (gate.evidence and kind in (gate.applies_to.kinds or [kind]))
        and not (gate.code_review and policy.standard)
    ]
    if others:
        requirements.append(f"the {_join_words(others, 'and')} gate{'s' if others[1:] else ''}")
    groups = group_rules_by_condition(policy.approvals)
    if counts := {sum(rule.required for rule in group) for group in groups}:
        number = " to ".join(map(str, sorted({min(counts), max(counts)})))
        requirements.append("1 approval" if counts == {1} else f"{number} approvals")
        if policy.standard and policy.reads_code_reviews:
            requirements[-1] += " or a code review"
    return _join_words(requirements, "and") or "nothing"


def describe_separation_of_duties(policy: Policy) -> list[str]:
    """Describe separation of duties and the time limits."""
    return [
        _CROSS_REVIEW if policy.cross_review else _NO_SELF_APPROVAL,
        _UNKNOWN_AUTHORS[policy.unknown_authors],
        *_describe_reauthentication(policy),
        *describe_time_limits(policy),
    ]


def _describe_reauthentication(policy: Policy) -> list[str]:
    if policy.reauthentication is None:
        return []
    return [f"Approvers must {policy.reauthentication.description}. API tokens cannot approve."]


def describe_time_limits(policy: Policy) -> list[str]:
    """Describe when approvals and requests expire."""
    sentences = []
    if policy.approval_ttl_hours:
        sentences.append(f"An approval expires after {_format_hours(policy.approval_ttl_hours)}.")
    if policy.request_ttl_hours:
        sentences.append(
            f"A change request that is not approved expires after {_format_hours(policy.request_ttl_hours)}."
        )
    if policy.missed_start_hours:
        sentences.append(
            "An approved change that misses its start time expires "
            f"{_format_hours(policy.missed_start_hours)} later."
        )
    if policy.newer_supersedes:
        sentences.append(
            "An approved change is superseded by a newer one that contains all of its artifacts."
        )
    return sentences


def describe_promotion_requirements(policy: Policy) -> list[str]:
    """Describe the environments that a release must pass first."""
    environments = policy.requires.verified_in
    if not environments:
        return []
    sentences = [
        f"The same release was deployed to {_join_words(environments, 'and')} and verified there."
    ]
    if policy.requires.soak_hours:
        sentences.append(f"It has run there for {_format_hours(policy.requires.soak_hours)}.")
    return sentences


def describe_standard_changes(policy: Policy) -> list[str]:
    standard = policy.standard
    if standard is None:
        return []
    always = "every gate passes without a warning, nothing is downgraded"
    sentences = [f"A promotion needs no approval if {always}, and all of these conditions are met:"]
    if conditional := [rule.title or rule.name for rule in policy.approvals if rule.when]:
        sentences.append(f"The condition of {_join_words(conditional, 'or')} does not match.")
    if standard.risk_tiers:
        sentences.append(f"The project's risk tier is {_join_words(standard.risk_tiers, 'or')}.")
    if standard.max_artifacts is not None:
        sentences.append(f"At most {standard.max_artifacts} of the deployed artifacts change.")
    if standard.touches != GateArtifactSelector():
        sentences.append(
            f"Changes are limited to: {_describe_applies_to(standard.touches).removeprefix('every ')}."
        )
    if standard.checked_by:
        gates = _join_words(standard.checked_by, "and")
        sentences.append(f"Every changed item was checked by {gates}, without manual reports.")
    if standard.largest_jump is not None:
        sentences.append(f"No version changes by more than a {standard.largest_jump} step.")
    return sentences


def describe_rollback_rules(policy: Policy) -> list[str]:
    rules = policy.rollback or ()
    lines = [f"{rule.title or rule.name}: {describe_approvers(rule)}" for rule in rules]
    if policy.rollback is None:
        lines = ["The normal approval rules apply."]
    lines = lines or ["No approval is required."]
    if immediate := policy.immediate_rollback:
        lines.append(
            f"A person with the role {' or '.join(immediate.roles)} can restore a good state that ran in "
            f"the last {_format_hours(immediate.within_hours)} without approval. Another person reviews "
            "it afterward."
        )
    if policy.rolls_back_automatically:
        lines.append("Gatehouse submits a rollback automatically when a change fails verification.")
    return lines


def describe_emergency_rules(policy: Policy) -> list[str]:
    emergency = policy.emergency
    sentences = []
    if emergency.approvals is not None:
        sentences = [
            f"{rule.title or rule.name}: {describe_approvers(rule)}" for rule in emergency.approvals
        ]
        sentences = sentences or ["No approval is required."]
    if emergency.skip_prerequisites:
        sentences.append("It can skip earlier environments if an approver accepts that risk.")
    if emergency.needs_incident:
        sentences.append("An incident must be specified.")
    return [
        *sentences,
        (
            "A user who was not involved must review the change within "
            f"{_format_hours(emergency.review_within_hours)}."
        ),
    ]


def describe_policy_sections(policy: Policy) -> list[PolicySection]:
    """Return every section of the policy, for comparing versions."""
    sections = [*describe_gates(policy), *describe_approval_rules(policy)]
    if required := describe_promotion_requirements(policy):
        sections.append(
            PolicySection("Requirement", "requires", "Promotion requirements", tuple(required))
        )
    sections.append(
        PolicySection(
            "Approver restrictions",
            "duties",
            "Separation of duties",
            tuple(describe_separation_of_duties(policy)),
        )
    )
    if standard := describe_standard_changes(policy):
        sections.append(
            PolicySection("Standard changes", "standard", "Standard changes", tuple(standard))
        )
    if policy.rollback is not None or policy.immediate_rollback:
        lines = tuple(describe_rollback_rules(policy))
        sections.append(PolicySection("Rollbacks", "rollback", "Rollbacks", lines))
    if policy.emergency.needs_incident or policy.emergency.skip_prerequisites:
        lines = tuple(describe_emergency_rules(policy))
        sections.append(PolicySection("Emergencies", "emergency", "Emergency changes", lines))
    if policy.description:
        sections.append(PolicySection("Text", "description", "Description", (policy.description,)))
    return sections


def _describe_gate(gate: Gate) -> PolicySection:
    scope = _describe_applies_to(gate.applies_to)
    sentences = [
        f"Applies to {scope} in the release.",
        *_describe_inputs(gate),
        *_describe_check(gate),
    ]
    if gate.dataset:
        sentences.append(f"Reads only values measured on the dataset {gate.dataset}.")
    if gate.per_release:
        sentences.append(
            "Reads only reports uploaded to the release, so each release needs its own."
        )
    if gate.require_ci:
        sentences.append("Requires evidence from CI: a manually uploaded report blocks.")
    if gate.on_fail == GateFailureAction.WARN:
        sentences.append("A failure only produces a warning.")
    remedy = gate.satisfied_by or _describe_default_fix(gate)
    return PolicySection(
        "Gate", gate.name, gate.title or gate.name, tuple(sentences), gate.expression, remedy
    )


def _describe_inputs(gate: Gate) -> list[str]:
    if gate.compare and gate.evidence:
        return [f"Reads the newest {format_report_name(gate.evidence)} of each check."]
    if gate.compare or gate.reproducibility or gate.code_review:
        return []
    if not gate.evidence and reads_variable(gate.expression, "validation"):
        return ["Reads the model's latest validation from the model inventory."]
    if not gate.evidence:
        has_card = reads_variable(gate.expression, "card")
        return [
            "Reads the model card, and blocks if there is none." if has_card else "Reads no report."
        ]
    age = f", at most {_format_hours(gate.max_age_hours)} old" if gate.max_age_hours else ""
    lines = [
        (
            f"Reads the newest {format_report_name(gate.evidence)} of each check{age}, and blocks "
            "if there is none."
        )
    ]
    if gate.reads_model_metrics:
        lines.append("Also reads an imported model's metrics in its registry.")
    if gate.on_inconclusive == InconclusiveReportAction.READ:
        lines.append("The values of an inconclusive report are evaluated anyway.")
    if gate.excused_by:
        lines.append("Vulnerabilities suppressed by an authorized VEX statement are ignored.")
    return lines


def _describe_check(gate: Gate) -> list[str]:
    if gate.code_review:
        paths: dict[str, list[str]] = {}
        for row in gate.bot_paths:
            paths.setdefault(row.login, []).append(row.path)
        return [
            "Checks that every commit came through an independently approved pull request.",
            *(
                f"The bot {login} may push to {', '.join(sorted(paths[login]))}."
                for login in sorted(paths)
            ),
        ]
    if gate.compare:
        return _describe_comparison(gate.compare)
    if gate.reproducibility:
        checks = _join_words(
            (CHECK_TITLES[name].lower() for name in gate.reproducibility.checks), "and"
        )
        weak = gate.reproducibility.dataset_strength == DigestStrength.WEAK
        digests = " MLflow's default dataset digest is accepted." if weak else ""
        return [f"Checks that the training is reproducible: {checks}.{digests}"]
    if gate.licenses:
        return _describe_licenses(gate.licenses)
    return _describe_fairness(gate.fairness) if gate.fairness else []


def _describe_comparison(compare: ComparisonCheck) -> list[str]:
    sentences = ["Compares the item with the version deployed in the environment."]
    sentences += [_describe_threshold(metric) for metric in compare.metrics]
    if any(metric.needs_champion for metric in compare.metrics):
        sentences.append(
            "Passes if no version is deployed yet."
            if compare.no_champion == NoChampionAction.PASS
            else "Blocks if no version is deployed yet."
        )
    if compare.allows_missing_comparison:
        sentences.append(
            "Needs a score on held-out data. If it cannot be compared, that is a serious risk."
        )
    if compare.spares_deployed:
        sentences.append("An unchanged version or a rollback only gets a warning.")
    return sentences


def _describe_threshold(threshold: MetricThreshold) -> str:
    parts = []
    if threshold.threshold is not None:
        parts.append(
            f"{'at least' if threshold.greater_is_better else 'at most'} "
            f"{format_decimal(threshold.threshold)}"
        )
    if threshold.min_absolute_change is not None:
        parts.append(
            _describe_change(
                threshold.min_absolute_change, format_decimal(abs(threshold.min_absolute_change))
            )
        )
    if threshold.min_relative_change is not None:
        share = f"{format_decimal(abs(threshold.min_relative_change) * 100)} %"
        parts.append(_describe_change(threshold.min_relative_change, share))
    of_slice = f" for {threshold.slice}" if threshold.slice else ""
    of_slice += f" on the dataset {threshold.dataset}" if threshold.dataset else ""
    direction = "greater" if threshold.greater_is_better else "smaller"
    return f"{threshold.metric}{of_slice} ({direction} is better): {_join_words(parts, 'and')}."


def _describe_change(change: Decimal, amount: str) -> str:
    if change > 0:
        return f"better than the deployed version by {amount}"
    return (
        f"worse than the deployed version by at most {amount}"
        if change
        else "not worse than the deployed version"
    )


def _describe_fairness(rule: FairnessCheck) -> list[str]:
    groups = (
        f"the groups of {_join_words(rule.attributes, 'and')}" if rule.attributes else "all groups"
    )
    small = "are ignored" if rule.small_slices == SmallSliceAction.LEAVE_OUT else "block"
    return [
        f"Compares {rule.metric} between {groups}: {describe_fairness_rule(rule)}.",
        f"Groups with fewer than {rule.min_n} cases {small}.",
    ]


def _describe_licenses(rule: LicenseCheck) -> list[str]:
    sentences = []
    if rule.allow:
        sentences.append(f"Allowed licenses: {_join_words(rule.allow, 'or')}.")
    if rule.deny:
        sentences.append(f"Denied licenses: {_join_words(rule.deny, 'or')}.")
    if rule.excepted:
        sentences.append(f"Exempt after manual review: {_join_words(rule.excepted, 'and')}.")
    effect = "pass" if rule.unknown == UnknownLicenseAction.ALLOW else "block"
    return [*sentences, f"Components without a known license {effect}."]


def _describe_default_fix(gate: Gate) -> str:
    if gate.code_review:
        return "Connect the repository, and have a colleague approve each pull request."
    if gate.compare:
        return "Use a version that meets the thresholds."
    if gate.reproducibility:
        return "Train the model again so that every check passes."
    if gate.evidence:
        return f"Upload a {format_report_name(gate.evidence)} that satisfies the rule."
    return "The item must satisfy the rule."


def _describe_applies_to(applies_to: GateArtifactSelector) -> str:
    kinds = [_ARTIFACT_KIND_LABELS.get(kind, kind) for kind in applies_to.kinds] or ["item"]
    name_filter = (
        f" named {_join_words(applies_to.artifacts, 'or')}" if applies_to.artifacts else ""
    )
    if tiers := applies_to.model_risk_tiers:
        name_filter += f" with the model risk tier {_join_words(tiers, 'or')}"
    return f"every {_join_words(kinds, 'and')}{name_filter}"


def describe_approvers(rule: ApprovalRule) -> str:
    """Describe how many approvers a rule requires, and from which groups."""
    groups = []
    if rule.roles:
        groups.append(f"with the role {_join_words(rule.roles, 'or')}")
    if rule.teams:
        groups.append(f"in the team {_join_words(rule.teams, 'or')}")
    if rule.users:
        groups.append(f"named {_join_words(rule.users, 'or')}")
    approvers = "1 user" if rule.required == 1 else f"{rule.required} different users, each"
    condition = ""
    if tiers := rule.model_risk_tiers:
        condition = f", if the release has a model with the risk tier {_join_words(tiers, 'or')}"
    if rule.when:
        condition += f", {describe_condition(rule.when)}"
    return f"{approvers} {', or '.join(groups)}{condition}."


def describe_condition(condition: RuleCondition) -> str:
    """Return a clause such as "when a model changes"."""
    labels = {kind: f"a {label}" for kind, label in _ARTIFACT_KIND_LABELS.items()}
    labels[CONFIGURATION_KIND] = "the configuration"
    subjects = [label for kind, label in labels.items() if kind in condition.kinds]
    if len(others := [label for label in labels.values() if label not in subjects]) < len(subjects):
        subjects = [f"anything but {_join_words(others, 'or')}" if others else "anything"]
    subjects = [*condition.artifacts, *condition.paths, *subjects]
    clauses = [f"when {_join_words(subjects, 'or')} changes"] if subjects else []
    if condition.gates:
        clauses.append(f"when the gate {_join_words(condition.gates, 'or')} does not pass cleanly")
    return ", or ".join(clauses)


def _format_hours(number: int) -> str:
    if number % _HOURS_PER_DAY == 0:
        days = number // _HOURS_PER_DAY
        return "1 day" if days == 1 else f"{days} days"
    return "1 hour" if number == 1 else f"{number} hours"


def _join_words(parts: Iterable[str], conjunction: str) -> str:
    names: Sequence[str] = list(parts)
    return f" {conjunction} ".join([", ".join(names[:-1]), names[-1]] if len(names) > 1 else names)
