"""The parsed, immutable form of a policy document."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from enum import StrEnum
from typing import Any, Final, Self

from catalog.accounts.authentication_methods import ReauthenticationRequirement
from releases.gates.checks import (
    ALL_REPRODUCIBILITY_CHECKS,
    FOUR_FIFTHS_RULE_RATIO,
    ComparisonCheck,
    DigestStrength,
    FairnessCheck,
    LicenseCheck,
    MetricThreshold,
    NoChampionAction,
    ReproducibilityCheck,
    ReproducibilityCheckName,
    SmallSliceAction,
    UnknownLicenseAction,
)
from releases.gates.gate import (
    BotPath,
    Gate,
    GateArtifactSelector,
    GateFailureAction,
    InconclusiveReportAction,
)
from releases.gates.references import get_referenced_fields
from releases.policy.document.conditions import RuleCondition
from releases.reasons.reason import Reason

POLICY_SCHEMA_ID: Final = "gatehouse.policy/v1"
DEFAULT_MIN_GROUP_SIZE: Final = 30
"""The default minimum number of cases per group in a fairness gate."""

DEFAULT_RECOVERY_HOURS: Final = 72
"""For this long after it was replaced, a good state can be restored with fewer checks."""

IMPLIED_EVIDENCE_KINDS: Final = {"fairness": "fairness", "licenses": "sbom"}
"""Gate types with a fixed evidence kind."""


class UnknownAuthorsAction(StrEnum):
    """How to treat a release item whose author has no account, strictest first."""

    BLOCK = "block"
    SECOND_APPROVER = "second_approver"
    """A document says `block` with `second_approver`, so that 0.4.0 can still read it."""
    ALLOW = "allow"

    @classmethod
    def strictest(cls, actions: Collection[UnknownAuthorsAction]) -> UnknownAuthorsAction:
        return next(action for action in cls if action in actions)


@dataclass(frozen=True, slots=True)
class ApprovalRule:
    """Requires `required` different users who match one of the roles, teams or usernames."""

    name: str
    required: int
    title: str = ""
    roles: tuple[str, ...] = ()
    teams: tuple[str, ...] = ()
    users: tuple[str, ...] = ()
    model_risk_tiers: tuple[str, ...] = ()
    """If set, the rule applies only to releases with a model in one of these tiers."""
    matches_anyone: bool = False
    """For built-in rules: every user who may approve in the environment counts."""
    when: RuleCondition | None = None
    is_fallback: bool = True
    """Whether it also applies to a change that no condition covers."""
    reason: Reason | None = field(default=None, compare=False)
    """Why it applies to one change. It replaces `when` once that is evaluated."""
    scope: tuple[RuleCondition, ...] = field(default=(), compare=False)
    """The conditions that select its part of that change. Without any, it covers the whole change."""


@dataclass(frozen=True, slots=True)
class PromotionRequirement:
    """The release must have been verified in these environments and have run there for `soak_hours`."""

    verified_in: tuple[str, ...] = ()
    soak_hours: int | None = None
    prefix: str = ""
    """Identifies the baseline that the requirement comes from."""

    def gate_name(self, environment: str) -> str:
        return f"{self.prefix}verified in {environment}"


class SemverBump(StrEnum):
    """The size of a change between two semantic versions."""

    PATCH = "patch"
    MINOR = "minor"
    MAJOR = "major"


@dataclass(frozen=True, slots=True)
class StandardChangeRules:
    """The conditions for a standard change, which needs no approval. An empty condition is ignored.

    Attributes:
        risk_tiers: the allowed risk tiers of the project.
        touches: the artifacts that may change.
        max_artifacts: how many artifacts may change at once.
        largest_jump: the largest allowed change from the deployed version.
        checked_by: the gates that must have checked every changed item, on evidence from CI.
    """

    risk_tiers: tuple[str, ...] = ()
    touches: GateArtifactSelector = field(default_factory=GateArtifactSelector)
    max_artifacts: int | None = None
    largest_jump: SemverBump | None = None
    checked_by: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class EmergencyRules:
    """The settings for emergency changes.

    Attributes:
        approvals: separate approval rules; None to use the regular ones.
        review_within_hours: the deadline for the post-implementation review.
        needs_incident: whether an incident is required. False for policies without an emergency
            section, or with only `skip_prerequisites` in it.
        skip_prerequisites: whether the `requires` section of the same document only warns.
    """

    approvals: tuple[ApprovalRule, ...] | None = None
    review_within_hours: int = 72
    needs_incident: bool = False
    skip_prerequisites: bool = False


@dataclass(frozen=True, slots=True)
class ImmediateRollbackRules:
    """Who may roll back without the document's approval rules, and how far."""

    roles: tuple[str, ...]
    within_hours: int = DEFAULT_RECOVERY_HOURS


@dataclass(frozen=True, slots=True)
class Policy:
    """One version of a policy. No policy can let a user be the only approver of their own work."""

    gates: tuple[Gate, ...]
    approvals: tuple[ApprovalRule, ...]
    requires: PromotionRequirement = PromotionRequirement()
    unknown_authors: UnknownAuthorsAction = UnknownAuthorsAction.BLOCK
    cross_review: bool = False
    """Whether authors and trainers may approve each other's work."""
    reauthentication: ReauthenticationRequirement | None = None
    """How approvers must re-authenticate; None if they need not."""
    approval_ttl_hours: int | None = None
    request_ttl_hours: int | None = None
    missed_start_hours: int | None = None
    newer_supersedes: bool = False
    description: str = ""
    emergency: EmergencyRules = EmergencyRules()
    rollback: tuple[ApprovalRule, ...] | None = None
    """Separate approval rules for rollbacks; None to use the regular ones."""
    immediate_rollback: ImmediateRollbackRules | None = None
    rolls_back_automatically: bool = False
    """Whether Gatehouse submits a rollback automatically when a change fails verification."""
    standard: StandardChangeRules | None = None
    baseline_requires: tuple[PromotionRequirement, ...] = ()
    """The `requires` sections of a combined policy, each with its own soak time."""

    @property
    def promotion_gate_names(self) -> set[str]:
        """The names of the built-in gates for ``verified_in``."""
        return {
            requirement.gate_name(name)
            for requirement in self.promotion_requirements
            for name in requirement.verified_in
        }

    @property
    def promotion_requirements(self) -> tuple[PromotionRequirement, ...]:
        """Every `requires` section that applies."""
        return (self.requires, *self.baseline_requires)

    @property
    def reads_code_reviews(self) -> bool:
        return any(gate.code_review for gate in self.gates)

    @property
    def accepts_endorsements(self) -> bool:
        """Whether requesters and registrars, who cannot approve, may confirm a change."""
        return self.cross_review or self.unknown_authors is UnknownAuthorsAction.SECOND_APPROVER

    @property
    def all_approval_rules(self) -> tuple[ApprovalRule, ...]:
        """All approval rules, including those for emergency changes and rollbacks."""
        return (*self.approvals, *(self.emergency.approvals or ()), *(self.rollback or ()))

    @property
    def has_approval_rules(self) -> bool:
        """Whether some rule applies to every change, exemptions aside."""
        return any(rule.is_fallback for rule in self.approvals)

    @property
    def conditions(self) -> list[RuleCondition]:
        return [rule.when for rule in self.all_approval_rules if rule.when]

    @property
    def reads_model_tiers(self) -> bool:
        """Whether a gate or an approval rule depends on the risk tier of a model."""
        return any(rule.model_risk_tiers for rule in self.all_approval_rules) or any(
            gate.applies_to.model_risk_tiers
            or (
                "risk_tier" in gate.expression
                and "risk_tier" in (get_referenced_fields(gate.expression, "item") or ())
            )
            for gate in self.gates
        )

    def get_gate_title(self, name: str) -> str:
        """Return the gate's name as pages show it. Built-in gates have no title."""
        title = next((gate.title for gate in self.gates if gate.name == name), "")
        return title or name[:1].upper() + name[1:]

    def for_model_tiers(self, tiers: Collection[str]) -> Policy:
        """Return the policy without the approval rules for tiers that the release does not contain."""

        def keep(rules: tuple[ApprovalRule, ...]) -> tuple[ApprovalRule, ...]:
            return tuple(
                rule
                for rule in rules
                if not rule.model_risk_tiers or set(rule.model_risk_tiers) & set(tiers)
            )

        emergency = self.emergency.approvals
        return replace(
            self,
            approvals=keep(self.approvals),
            emergency=replace(self.emergency, approvals=emergency and keep(emergency)),
            rollback=self.rollback and keep(self.rollback),
        )

    def without_fallback(self) -> Policy:
        """Return the policy with conditional rules that apply only if they match."""

        def limit(rules: tuple[ApprovalRule, ...]) -> tuple[ApprovalRule, ...]:
            return tuple(replace(rule, is_fallback=rule.when is None) for rule in rules)

        emergency = self.emergency.approvals
        return replace(
            self,
            approvals=limit(self.approvals),
            emergency=replace(self.emergency, approvals=emergency and limit(emergency)),
            rollback=self.rollback and limit(self.rollback),
        )

    def for_change_kind(self, kind: str) -> Policy:
        """Return the policy with the approval rules for this kind of change."""
        own_rules = {"emergency": self.emergency.approvals, "rollback": self.rollback}.get(kind)
        # A rollback is never rolled back automatically.
        is_automatic = self.rolls_back_automatically and kind != "rollback"
        approvals = self.approvals if own_rules is None else own_rules
        return replace(self, approvals=approvals, rolls_back_automatically=is_automatic)

    @classmethod
    def from_document(cls, document: Mapping[str, Any]) -> Self:
        """Parse a document that passed `validate`.

        Raises ValueError for any other schema, so that a newer format is never partly understood.
        """
        if document.get("schema") != POLICY_SCHEMA_ID:
            raise ValueError(f"This is not a {POLICY_SCHEMA_ID} document.")
        separation = document.get("separation_of_duties", {})
        return cls(
            gates=tuple(_parse_gate(gate) for gate in document["gates"]),
            approvals=tuple(_parse_approval_rule(rule) for rule in document["approvals"]),
            requires=_parse_requires(document.get("requires", {})),
            unknown_authors=UnknownAuthorsAction.SECOND_APPROVER
            if separation.get("second_approver")
            else UnknownAuthorsAction(separation.get("unknown_authors", "block")),
            cross_review=separation.get("authors") == "cross_review",
            reauthentication=ReauthenticationRequirement(document["reauthentication"])
            if "reauthentication" in document
            else None,
            approval_ttl_hours=document.get("approval_ttl_hours"),
            request_ttl_hours=document.get("request_ttl_hours"),
            missed_start_hours=document.get("missed_start_hours"),
            newer_supersedes=document.get("newer_supersedes", False),
            description=document.get("description", ""),
            standard=_parse_standard(document["standard"]) if "standard" in document else None,
            emergency=_parse_emergency(document["emergency"])
            if "emergency" in document
            else EmergencyRules(),
            rollback=(
                tuple(_parse_approval_rule(rule) for rule in document["rollback"]["approvals"])
                if "approvals" in document.get("rollback", {})
                else None
            ),
            immediate_rollback=_parse_immediate(document.get("rollback", {}).get("immediate")),
            rolls_back_automatically=document.get("rollback", {}).get(
                "after_failed_verification", False
            ),
        )


def _parse_gate(gate: Mapping[str, Any]) -> Gate:
    applies_to = gate.get("applies_to", {})
    implied_kind = next(
        (kind for gate_type, kind in IMPLIED_EVIDENCE_KINDS.items() if gate_type in gate), None
    )
    return Gate(
        name=gate["name"],
        expression=gate.get("expression", ""),
        title=gate.get("title", ""),
        applies_to=GateArtifactSelector(
            kinds=tuple(applies_to.get("kinds", ())),
            artifacts=tuple(applies_to.get("artifacts", ())),
            model_risk_tiers=tuple(applies_to.get("model_risk_tiers", ())),
        ),
        evidence=gate.get("evidence") or implied_kind,
        on_fail=GateFailureAction(gate.get("on_fail", "block")),
        satisfied_by=gate.get("satisfied_by"),
        excused_by=gate.get("excused_by"),
        dataset=gate.get("dataset", ""),
        per_release=gate.get("per_release", False),
        require_ci=gate.get("require_ci", False),
        max_age_hours=gate.get("max_age_hours"),
        on_inconclusive=InconclusiveReportAction(gate.get("on_inconclusive", "block")),
        compare=_parse_compare(gate["compare"]) if "compare" in gate else None,
        reproducibility=(
            _parse_reproducibility(gate["reproducibility"]) if "reproducibility" in gate else None
        ),
        fairness=_parse_fairness(gate["fairness"]) if "fairness" in gate else None,
        licenses=_parse_licenses(gate["licenses"]) if "licenses" in gate else None,
        code_review="code_review" in gate,
        bot_paths=frozenset(
            BotPath(bot["login"].lower(), path.rstrip("/"))
            for bot in gate.get("code_review", {}).get("bots", ())
            for path in bot["paths"]
        ),
    )


def _parse_compare(compare: Mapping[str, Any]) -> ComparisonCheck:
    return ComparisonCheck(
        metrics=tuple(_parse_threshold(metric) for metric in compare["metrics"]),
        no_champion=NoChampionAction(compare.get("no_champion", "block")),
        spares_deployed=compare.get("deployed_versions") == "warn",
        allows_missing_comparison=compare.get("not_comparable") == "warn",
    )


def _parse_threshold(metric: Mapping[str, Any]) -> MetricThreshold:
    return MetricThreshold(
        metric=metric["metric"],
        greater_is_better=metric["greater_is_better"],
        dataset=metric.get("dataset", ""),
        slice=metric.get("slice", ""),
        threshold=_parse_decimal(metric.get("threshold")),
        min_absolute_change=_parse_decimal(metric.get("min_absolute_change")),
        min_relative_change=_parse_decimal(metric.get("min_relative_change")),
    )


def _parse_reproducibility(section: Mapping[str, Any]) -> ReproducibilityCheck:
    return ReproducibilityCheck(
        checks=tuple(
            ReproducibilityCheckName(name)
            for name in section.get("checks", ALL_REPRODUCIBILITY_CHECKS)
        ),
        dataset_strength=DigestStrength(section.get("dataset_strength", "strong")),
    )


def _parse_fairness(section: Mapping[str, Any]) -> FairnessCheck:
    ratio, difference = (
        _parse_decimal(section.get("min_ratio")),
        _parse_decimal(section.get("max_difference")),
    )
    if ratio is None and difference is None:
        ratio = FOUR_FIFTHS_RULE_RATIO
    return FairnessCheck(
        metric=section.get("metric", "selection_rate"),
        min_ratio=ratio,
        max_difference=difference,
        min_n=section.get("min_n", DEFAULT_MIN_GROUP_SIZE),
        attributes=tuple(section.get("attributes", ())),
        small_slices=SmallSliceAction(section.get("small_slices", "block")),
    )


def _parse_licenses(section: Mapping[str, Any]) -> LicenseCheck:
    return LicenseCheck(
        allow=tuple(section.get("allow", ())),
        deny=tuple(section.get("deny", ())),
        unknown=UnknownLicenseAction(section.get("unknown", "block")),
        excepted=tuple(section.get("except", ())),
    )


def _parse_decimal(value: str | int | None) -> Decimal | None:
    return None if value is None else Decimal(value)


def _parse_approval_rule(rule: Mapping[str, Any]) -> ApprovalRule:
    return ApprovalRule(
        name=rule["name"],
        required=rule["required"],
        title=rule.get("title", ""),
        roles=tuple(rule.get("roles", ())),
        teams=tuple(rule.get("teams", ())),
        users=tuple(rule.get("users", ())),
        model_risk_tiers=tuple(rule.get("model_risk_tiers", ())),
        when=RuleCondition(**{name: tuple(values) for name, values in rule["when"].items()})
        if "when" in rule
        else None,
    )


def _parse_standard(standard: Mapping[str, Any]) -> StandardChangeRules:
    touches = standard.get("touches", {})
    return StandardChangeRules(
        risk_tiers=tuple(standard.get("risk_tiers", ())),
        touches=GateArtifactSelector(
            kinds=tuple(touches.get("kinds", ())), artifacts=tuple(touches.get("artifacts", ()))
        ),
        checked_by=tuple(standard.get("checked_by", ())),
        max_artifacts=standard.get("max_artifacts"),
        largest_jump=SemverBump(standard["largest_jump"]) if "largest_jump" in standard else None,
    )


def _parse_emergency(emergency: Mapping[str, Any]) -> EmergencyRules:
    own_rules = emergency.get("approvals")
    return EmergencyRules(
        approvals=None
        if own_rules is None
        else tuple(_parse_approval_rule(rule) for rule in own_rules),
        review_within_hours=emergency.get("review_within_hours", 72),
        needs_incident=emergency.keys() != {"skip_prerequisites"},
        skip_prerequisites=emergency.get("skip_prerequisites", False),
    )


def _parse_immediate(section: Mapping[str, Any] | None) -> ImmediateRollbackRules | None:
    if section is None:
        return None
    hours = section.get("within_hours", DEFAULT_RECOVERY_HOURS)
    return ImmediateRollbackRules(tuple(section["roles"]), hours)


def _parse_requires(requires: Mapping[str, Any]) -> PromotionRequirement:
    return PromotionRequirement(
        verified_in=tuple(requires.get("verified_in", ())),
        soak_hours=requires.get("soak_hours"),
    )
