"""The parsed, immutable form of a policy document."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from enum import StrEnum
from typing import Any, Final, Self

from releases.gates.asks import (
    EVERY_CHECK,
    FOUR_FIFTHS,
    CheckName,
    Compare,
    Fairness,
    Licenses,
    MetricThreshold,
    NoChampion,
    Reproducibility,
    SmallSlices,
    Strength,
    UnknownLicenses,
)
from releases.gates.gate import AppliesTo, Gate, OnFail, OnInconclusive

SCHEMA: Final = "gatehouse.policy/v1"
SMALLEST_GROUP: Final = 30
"""The default minimum number of cases per group in a fairness gate."""

READ_BY: Final = {"fairness": "fairness", "licenses": "sbom"}
"""Gate types with a fixed evidence kind."""


class UnknownAuthors(StrEnum):
    """How to treat a release item whose author has no account."""

    BLOCK = "block"
    ALLOW = "allow"


@dataclass(frozen=True, slots=True)
class ApprovalRule:
    """Requires `required` different users who match one of the roles, teams or usernames."""

    name: str
    required: int
    title: str = ""
    roles: tuple[str, ...] = ()
    teams: tuple[str, ...] = ()
    users: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Requires:
    """The release must have been verified in these environments and have run there for `soak_hours`."""

    verified_in: tuple[str, ...] = ()
    soak_hours: int | None = None
    prefix: str = ""
    """Identifies the baseline that the requirement comes from."""

    def gate_name(self, environment: str) -> str:
        """Return the name of the gate that checks the requirement for one environment."""
        return f"{self.prefix}verified in {environment}"


class Jump(StrEnum):
    """The size of a change between two semantic versions."""

    PATCH = "patch"
    MINOR = "minor"
    MAJOR = "major"


@dataclass(frozen=True, slots=True)
class Standard:
    """The conditions for a standard change, which needs no approval. An empty condition is ignored.

    Attributes:
        risk_tiers: the allowed risk tiers of the project.
        touches: the artifacts that may change.
        max_artifacts: how many artifacts may change at once.
        largest_jump: the largest allowed change from the deployed version.
    """

    risk_tiers: tuple[str, ...] = ()
    touches: AppliesTo = field(default_factory=AppliesTo)
    max_artifacts: int | None = None
    largest_jump: Jump | None = None


@dataclass(frozen=True, slots=True)
class Emergency:
    """The settings for emergency changes.

    Attributes:
        approvals: separate approval rules; None to use the regular ones.
        review_within_hours: the deadline for the post-implementation review.
        needs_incident: whether an incident is required. False for policies without an emergency
            section.
    """

    approvals: tuple[ApprovalRule, ...] | None = None
    review_within_hours: int = 72
    needs_incident: bool = False


@dataclass(frozen=True, slots=True)
class Policy:
    """One version of a policy. No policy can allow users to approve their own changes."""

    gates: tuple[Gate, ...]
    approvals: tuple[ApprovalRule, ...]
    requires: Requires = Requires()
    unknown_authors: UnknownAuthors = UnknownAuthors.BLOCK
    approval_ttl_hours: int | None = None
    request_ttl_hours: int | None = None
    missed_start_hours: int | None = None
    newer_supersedes: bool = False
    description: str = ""
    emergency: Emergency = Emergency()
    rollback: tuple[ApprovalRule, ...] | None = None
    """Separate approval rules for rollbacks; None to use the regular ones."""
    takes_back_by_itself: bool = False
    """Whether Gatehouse submits a rollback automatically when a change fails verification."""
    standard: Standard | None = None
    baseline_requires: tuple[Requires, ...] = ()
    """The `requires` sections of a combined policy, each with its own soak time."""

    @property
    def promotion_requirements(self) -> tuple[Requires, ...]:
        """Every `requires` section that applies."""
        return (self.requires, *self.baseline_requires)

    @property
    def every_rule(self) -> tuple[ApprovalRule, ...]:
        """All approval rules, including those for emergency changes and rollbacks."""
        return (*self.approvals, *(self.emergency.approvals or ()), *(self.rollback or ()))

    def of_kind(self, kind: str) -> "Policy":
        """Return the policy with the approval rules for this kind of change."""
        own_rules = {"emergency": self.emergency.approvals, "rollback": self.rollback}.get(kind)
        # A rollback is never rolled back automatically.
        is_automatic = self.takes_back_by_itself and kind != "rollback"
        approvals = self.approvals if own_rules is None else own_rules
        return replace(self, approvals=approvals, takes_back_by_itself=is_automatic)

    @classmethod
    def from_document(cls, document: Mapping[str, Any]) -> Self:
        """Parse a document that passed `validate`.

        Raises ValueError for any other schema, so that a newer format is never partly understood.
        """
        if document.get("schema") != SCHEMA:
            raise ValueError(f"This is not a {SCHEMA} document.")
        separation = document.get("separation_of_duties", {})
        return cls(
            gates=tuple(_gate(gate) for gate in document["gates"]),
            approvals=tuple(_approval(rule) for rule in document["approvals"]),
            requires=_requires(document.get("requires", {})),
            unknown_authors=UnknownAuthors(separation.get("unknown_authors", "block")),
            approval_ttl_hours=document.get("approval_ttl_hours"),
            request_ttl_hours=document.get("request_ttl_hours"),
            missed_start_hours=document.get("missed_start_hours"),
            newer_supersedes=document.get("newer_supersedes", False),
            description=document.get("description", ""),
            standard=_standard(document["standard"]) if "standard" in document else None,
            emergency=_emergency(document["emergency"]) if "emergency" in document else Emergency(),
            rollback=(
                tuple(_approval(rule) for rule in document["rollback"]["approvals"])
                if "rollback" in document
                else None
            ),
            takes_back_by_itself=document.get("rollback", {}).get(
                "after_failed_verification", False
            ),
        )


def _gate(gate: Mapping[str, Any]) -> Gate:
    applies_to = gate.get("applies_to", {})
    implied_kind = next((kind for gate_type, kind in READ_BY.items() if gate_type in gate), None)
    return Gate(
        name=gate["name"],
        expression=gate.get("expression", ""),
        title=gate.get("title", ""),
        applies_to=AppliesTo(
            kinds=tuple(applies_to.get("kinds", ())),
            artifacts=tuple(applies_to.get("artifacts", ())),
        ),
        evidence=gate.get("evidence") or implied_kind,
        on_fail=OnFail(gate.get("on_fail", "block")),
        satisfied_by=gate.get("satisfied_by"),
        excused_by=gate.get("excused_by"),
        require_ci=gate.get("require_ci", False),
        max_age_hours=gate.get("max_age_hours"),
        on_inconclusive=OnInconclusive(gate.get("on_inconclusive", "block")),
        compare=_compare(gate["compare"]) if "compare" in gate else None,
        reproducibility=(
            _reproducibility(gate["reproducibility"]) if "reproducibility" in gate else None
        ),
        fairness=_fairness(gate["fairness"]) if "fairness" in gate else None,
        licenses=_licenses(gate["licenses"]) if "licenses" in gate else None,
    )


def _compare(compare: Mapping[str, Any]) -> Compare:
    return Compare(
        metrics=tuple(_threshold(metric) for metric in compare["metrics"]),
        no_champion=NoChampion(compare.get("no_champion", "block")),
    )


def _threshold(metric: Mapping[str, Any]) -> MetricThreshold:
    return MetricThreshold(
        metric=metric["metric"],
        greater_is_better=metric["greater_is_better"],
        slice=metric.get("slice", ""),
        threshold=_decimal(metric.get("threshold")),
        min_absolute_change=_decimal(metric.get("min_absolute_change")),
        min_relative_change=_decimal(metric.get("min_relative_change")),
    )


def _reproducibility(section: Mapping[str, Any]) -> Reproducibility:
    return Reproducibility(
        checks=tuple(CheckName(name) for name in section.get("checks", EVERY_CHECK)),
        dataset_strength=Strength(section.get("dataset_strength", "strong")),
    )


def _fairness(section: Mapping[str, Any]) -> Fairness:
    ratio, difference = _decimal(section.get("min_ratio")), _decimal(section.get("max_difference"))
    if ratio is None and difference is None:
        ratio = FOUR_FIFTHS
    return Fairness(
        metric=section.get("metric", "selection_rate"),
        min_ratio=ratio,
        max_difference=difference,
        min_n=section.get("min_n", SMALLEST_GROUP),
        attributes=tuple(section.get("attributes", ())),
        small_slices=SmallSlices(section.get("small_slices", "block")),
    )


def _licenses(section: Mapping[str, Any]) -> Licenses:
    return Licenses(
        allow=tuple(section.get("allow", ())),
        deny=tuple(section.get("deny", ())),
        unknown=UnknownLicenses(section.get("unknown", "block")),
        excepted=tuple(section.get("except", ())),
    )


def _decimal(value: str | int | None) -> Decimal | None:
    return None if value is None else Decimal(value)


def _approval(rule: Mapping[str, Any]) -> ApprovalRule:
    return ApprovalRule(
        name=rule["name"],
        required=rule["required"],
        title=rule.get("title", ""),
        roles=tuple(rule.get("roles", ())),
        teams=tuple(rule.get("teams", ())),
        users=tuple(rule.get("users", ())),
    )


def _standard(standard: Mapping[str, Any]) -> Standard:
    touches = standard.get("touches", {})
    return Standard(
        risk_tiers=tuple(standard.get("risk_tiers", ())),
        touches=AppliesTo(
            kinds=tuple(touches.get("kinds", ())), artifacts=tuple(touches.get("artifacts", ()))
        ),
        max_artifacts=standard.get("max_artifacts"),
        largest_jump=Jump(standard["largest_jump"]) if "largest_jump" in standard else None,
    )


def _emergency(emergency: Mapping[str, Any]) -> Emergency:
    own_rules = emergency.get("approvals")
    return Emergency(
        approvals=None if own_rules is None else tuple(_approval(rule) for rule in own_rules),
        review_within_hours=emergency.get("review_within_hours", 72),
        needs_incident=True,
    )


def _requires(requires: Mapping[str, Any]) -> Requires:
    return Requires(
        verified_in=tuple(requires.get("verified_in", ())),
        soak_hours=requires.get("soak_hours"),
    )
