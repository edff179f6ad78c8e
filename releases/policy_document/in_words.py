"""Human-readable descriptions of a policy, one sentence per requirement."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final

from releases.gates.asks import (
    Compare,
    Fairness,
    Licenses,
    MetricThreshold,
    NoChampion,
    SmallSlices,
    Strength,
    UnknownLicenses,
)
from releases.gates.change import plain
from releases.gates.fair import rule_in_words
from releases.gates.gate import AppliesTo, Gate, OnFail, OnInconclusive
from releases.gates.references import reads
from releases.gates.reproducible import TITLES
from releases.gates.sentences import report_name
from releases.policy_document.document import ApprovalRule, Policy, UnknownAuthors

_KINDS: Final = {
    "image": "container image",
    "model": "model",
    "dataset": "dataset",
    "package": "package",
    "chart": "chart",
    "file": "file",
}
_HOURS_OF_A_DAY: Final = 24
_NEVER_ONES_OWN: Final = (
    "The requester, the release creator and the authors cannot approve their own change. No "
    "policy can allow it."
)
# The conventional order of fields; the database does not preserve any.
_ORDER: Final = (
    "schema", "description", "gates", "requires", "approvals", "standard", "emergency", "rollback",
    "separation_of_duties", "approval_ttl_hours", "request_ttl_hours", "review_within_hours",
    "missed_start_hours", "newer_supersedes", "risk_tiers", "touches", "max_artifacts", "largest_jump",
    "name", "title", "applies_to", "kinds", "artifacts", "evidence", "require_ci",
    "excused_by", "expression", "compare",
    "reproducibility", "fairness", "metrics", "no_champion", "metric", "slice", "greater_is_better",
    "threshold", "min_absolute_change", "min_relative_change", "checks", "dataset_strength", "preset",
    "min_ratio", "max_difference", "min_n", "attributes", "small_slices",
    "licenses", "allow", "deny", "unknown", "except", "on_fail", "on_inconclusive",
    "satisfied_by", "max_age_hours", "required", "roles", "teams", "users",
    "verified_in", "soak_hours", "unknown_authors",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Section:
    """One part of a policy: a gate, an approval rule or a setting."""

    kind: str
    key: str
    name: str
    sentences: tuple[str, ...]
    expression: str = ""
    remedy: str = ""


def laid_out(document: Any) -> Any:
    """Return the document with its fields in the conventional order."""
    if isinstance(document, Mapping):
        known = [name for name in _ORDER if name in document]
        rest = [name for name in document if name not in _ORDER]
        return {name: laid_out(document[name]) for name in [*known, *rest]}
    if isinstance(document, list):
        return [laid_out(child) for child in document]
    return document


def gates_in_words(policy: Policy) -> list[Section]:
    """Describe the gates."""
    return [_gate(gate) for gate in policy.gates]


def rules_in_words(policy: Policy) -> list[Section]:
    """Describe the approval rules."""
    return [
        Section("Approval rule", rule.name, rule.title or rule.name, (who_signs(rule),))
        for rule in policy.approvals
    ]


def reports_asked(policy: Policy, kind: str) -> list[str]:
    """Return the display names of the reports required for an artifact of that kind."""
    gates = (gate for gate in policy.gates if kind in (gate.applies_to.kinds or [kind]))
    return list(dict.fromkeys(report_name(gate.evidence) for gate in gates if gate.evidence))


def in_short(policy: Policy, kind: str) -> str:
    """Summarize the number of reports and approvals required for an artifact of that kind."""
    requirements = []
    if reports := len(reports_asked(policy, kind)):
        requirements.append("1 report" if reports == 1 else f"{reports} reports")
    if approvers := sum(rule.required for rule in policy.approvals):
        requirements.append("1 approval" if approvers == 1 else f"{approvers} approvals")
    return " and ".join(requirements) or "nothing"


def duties_in_words(policy: Policy) -> list[str]:
    """Describe separation of duties and the time limits."""
    return [
        _NEVER_ONES_OWN,
        "Approval is blocked while the author of an item is unknown."
        if policy.unknown_authors == UnknownAuthors.BLOCK
        else "Approval is allowed even if the author of an item is unknown.",
        *lifetimes_in_words(policy),
    ]


def lifetimes_in_words(policy: Policy) -> list[str]:
    """Describe when approvals and requests expire."""
    sentences = []
    if policy.approval_ttl_hours:
        sentences.append(f"An approval expires after {_hours(policy.approval_ttl_hours)}.")
    if policy.request_ttl_hours:
        sentences.append(
            f"A change request that is not approved expires after {_hours(policy.request_ttl_hours)}."
        )
    if policy.missed_start_hours:
        sentences.append(
            "An approved change that misses its start time expires "
            f"{_hours(policy.missed_start_hours)} later."
        )
    if policy.newer_supersedes:
        sentences.append(
            "An approved change is superseded by a newer one that contains all of its artifacts."
        )
    return sentences


def requires_in_words(policy: Policy) -> list[str]:
    """Describe the environments that a release must pass first."""
    environments = policy.requires.verified_in
    if not environments:
        return []
    sentences = [
        f"The same release was deployed to {_listed(environments, 'and')} and verified there."
    ]
    if policy.requires.soak_hours:
        sentences.append(f"It has run there for {_hours(policy.requires.soak_hours)}.")
    return sentences


def standard_in_words(policy: Policy) -> list[str]:
    """Describe the conditions for standard changes."""
    standard = policy.standard
    if standard is None:
        return []
    always = "every gate passes without a warning, nothing is downgraded"
    sentences = [f"A promotion needs no approval if {always}, and all of these conditions are met:"]
    if standard.risk_tiers:
        sentences.append(f"The project's risk tier is {_listed(standard.risk_tiers, 'or')}.")
    if standard.max_artifacts is not None:
        sentences.append(f"At most {standard.max_artifacts} of the deployed artifacts change.")
    if standard.touches != AppliesTo():
        sentences.append(
            f"Changes are limited to: {_about(standard.touches).removeprefix('every ')}."
        )
    if standard.largest_jump is not None:
        sentences.append(f"No version changes by more than a {standard.largest_jump} step.")
    return sentences


def rollbacks_in_words(policy: Policy) -> list[str]:
    """Describe the approval rules for rollbacks."""
    rules = policy.rollback or ()
    lines = [f"{rule.title or rule.name}: {who_signs(rule)}" for rule in rules]
    lines = lines or ["No approval is required."]
    if policy.takes_back_by_itself:
        lines.append("Gatehouse submits a rollback automatically when a change fails verification.")
    return lines


def emergencies_in_words(policy: Policy) -> list[str]:
    """Describe the rules for emergency changes."""
    emergency = policy.emergency
    sentences = []
    if emergency.approvals is not None:
        sentences = [
            f"{rule.title or rule.name}: {who_signs(rule)}" for rule in emergency.approvals
        ]
        sentences = sentences or ["No approval is required."]
    if emergency.needs_incident:
        sentences.append("An incident must be specified.")
    return [
        *sentences,
        f"A user who was not involved must review the change within {_hours(emergency.review_within_hours)}.",
    ]


def sections_of(policy: Policy) -> list[Section]:
    """Return every section of the policy, for comparing versions."""
    sections = [*gates_in_words(policy), *rules_in_words(policy)]
    if required := requires_in_words(policy):
        sections.append(
            Section("Requirement", "requires", "Promotion requirements", tuple(required))
        )
    sections.append(
        Section(
            "Approver restrictions",
            "duties",
            "Separation of duties",
            tuple(duties_in_words(policy)),
        )
    )
    if standard := standard_in_words(policy):
        sections.append(
            Section("Standard changes", "standard", "Standard changes", tuple(standard))
        )
    if policy.rollback is not None:
        lines = tuple(rollbacks_in_words(policy))
        sections.append(Section("Rollbacks", "rollback", "Rollbacks", lines))
    if policy.emergency.needs_incident:
        lines = tuple(emergencies_in_words(policy))
        sections.append(Section("Emergencies", "emergency", "Emergency changes", lines))
    if policy.description:
        sections.append(Section("Text", "description", "Description", (policy.description,)))
    return sections


def _gate(gate: Gate) -> Section:
    scope = _about(gate.applies_to)
    sentences = [f"Applies to {scope} in the release.", *_reads(gate), *_asks(gate)]
    if gate.require_ci:
        sentences.append("Requires evidence from CI: a manually uploaded report blocks.")
    if gate.on_fail == OnFail.WARN:
        sentences.append("A failure only produces a warning.")
    remedy = gate.satisfied_by or _remedy(gate)
    return Section(
        "Gate", gate.name, gate.title or gate.name, tuple(sentences), gate.expression, remedy
    )


def _reads(gate: Gate) -> list[str]:
    if gate.compare and gate.evidence:
        return [f"Reads the newest {report_name(gate.evidence)} of each check."]
    if gate.compare or gate.reproducibility:
        return []
    if not gate.evidence:
        has_card = reads(gate.expression, "card")
        return [
            "Reads the model card, and blocks if there is none." if has_card else "Reads no report."
        ]
    age = f", at most {_hours(gate.max_age_hours)} old" if gate.max_age_hours else ""
    lines = [
        f"Reads the newest {report_name(gate.evidence)} of each check{age}, and blocks if there is none."
    ]
    if gate.on_inconclusive == OnInconclusive.READ:
        lines.append("The values of an inconclusive report are evaluated anyway.")
    if gate.excused_by:
        lines.append("Vulnerabilities suppressed by an authorized VEX statement are ignored.")
    return lines


def _asks(gate: Gate) -> list[str]:
    if gate.compare:
        return _compares(gate.compare)
    if gate.reproducibility:
        checks = _listed((TITLES[name].lower() for name in gate.reproducibility.checks), "and")
        weak = gate.reproducibility.dataset_strength == Strength.WEAK
        digests = " MLflow's default dataset digest is accepted." if weak else ""
        return [f"Checks that the training is reproducible: {checks}.{digests}"]
    if gate.licenses:
        return _is_licensed(gate.licenses)
    return _is_fair(gate.fairness) if gate.fairness else []


def _compares(compare: Compare) -> list[str]:
    sentences = ["Compares the item with the version deployed in the environment."]
    sentences += [_threshold(metric) for metric in compare.metrics]
    if any(metric.needs_champion for metric in compare.metrics):
        sentences.append(
            "Passes if no version is deployed yet."
            if compare.no_champion == NoChampion.PASS
            else "Blocks if no version is deployed yet."
        )
    return sentences


def _threshold(threshold: MetricThreshold) -> str:
    parts = []
    if threshold.threshold is not None:
        parts.append(
            f"{'at least' if threshold.greater_is_better else 'at most'} {plain(threshold.threshold)}"
        )
    if threshold.min_absolute_change is not None:
        parts.append(
            _better(threshold.min_absolute_change, plain(abs(threshold.min_absolute_change)))
        )
    if threshold.min_relative_change is not None:
        share = f"{plain(abs(threshold.min_relative_change) * 100)} %"
        parts.append(_better(threshold.min_relative_change, share))
    of_slice = f" for {threshold.slice}" if threshold.slice else ""
    direction = "greater" if threshold.greater_is_better else "smaller"
    return f"{threshold.metric}{of_slice} ({direction} is better): {_listed(parts, 'and')}."


def _better(change: Decimal, amount: str) -> str:
    if change > 0:
        return f"better than the deployed version by {amount}"
    return (
        f"worse than the deployed version by at most {amount}"
        if change
        else "not worse than the deployed version"
    )


def _is_fair(rule: Fairness) -> list[str]:
    groups = f"the groups of {_listed(rule.attributes, 'and')}" if rule.attributes else "all groups"
    small = "are ignored" if rule.small_slices == SmallSlices.LEAVE_OUT else "block"
    return [
        f"Compares {rule.metric} between {groups}: {rule_in_words(rule)}.",
        f"Groups with fewer than {rule.min_n} cases {small}.",
    ]


def _is_licensed(rule: Licenses) -> list[str]:
    sentences = []
    if rule.allow:
        sentences.append(f"Allowed licenses: {_listed(rule.allow, 'or')}.")
    if rule.deny:
        sentences.append(f"Denied licenses: {_listed(rule.deny, 'or')}.")
    if rule.excepted:
        sentences.append(f"Exempt after manual review: {_listed(rule.excepted, 'and')}.")
    effect = "pass" if rule.unknown == UnknownLicenses.ALLOW else "block"
    return [*sentences, f"Components without a known license {effect}."]


def _remedy(gate: Gate) -> str:
    if gate.compare:
        return "Use a version that meets the thresholds."
    if gate.reproducibility:
        return "Train the model again so that every check passes."
    if gate.evidence:
        return f"Upload a {report_name(gate.evidence)} that satisfies the rule."
    return "The item must satisfy the rule."


def _about(applies_to: AppliesTo) -> str:
    kinds = [_KINDS.get(kind, kind) for kind in applies_to.kinds] or ["item"]
    name_filter = f" named {_listed(applies_to.artifacts, 'or')}" if applies_to.artifacts else ""
    return f"every {_listed(kinds, 'and')}{name_filter}"


def who_signs(rule: ApprovalRule) -> str:
    """Describe how many approvers a rule requires, and from which groups."""
    groups = []
    if rule.roles:
        groups.append(f"with the role {_listed(rule.roles, 'or')}")
    if rule.teams:
        groups.append(f"in the team {_listed(rule.teams, 'or')}")
    if rule.users:
        groups.append(f"named {_listed(rule.users, 'or')}")
    approvers = "1 user" if rule.required == 1 else f"{rule.required} different users, each"
    return f"{approvers} {', or '.join(groups)}."


def _hours(number: int) -> str:
    if number % _HOURS_OF_A_DAY == 0:
        days = number // _HOURS_OF_A_DAY
        return "1 day" if days == 1 else f"{days} days"
    return "1 hour" if number == 1 else f"{number} hours"


def _listed(parts: Iterable[str], conjunction: str) -> str:
    names: Sequence[str] = list(parts)
    return f" {conjunction} ".join([", ".join(names[:-1]), names[-1]] if len(names) > 1 else names)
