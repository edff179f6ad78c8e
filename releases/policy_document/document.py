"""A policy as the rest of the code reads it: immutable and typed."""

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
"""Cases a group must have where a fairness gate does not say otherwise."""

READ_BY: Final = {"fairness": "fairness", "licenses": "sbom"}
"""Questions that know by themselves which kind of evidence they read."""


class UnknownAuthors(StrEnum):
    """What to do when the portal cannot tell who wrote an item of the release."""

    BLOCK = "block"
    ALLOW = "allow"


@dataclass(frozen=True, slots=True)
class ApprovalRule:
    """`required` different people who hold a role, belong to a team or are named."""

    name: str
    required: int
    title: str = ""
    roles: tuple[str, ...] = ()
    teams: tuple[str, ...] = ()
    users: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Requires:
    """The release was verified in these environments, and ran there for `soak_hours`."""

    verified_in: tuple[str, ...] = ()
    soak_hours: int | None = None
    prefix: str = ""
    """Identifies the baseline that the requirement comes from."""

    def gate_name(self, environment: str) -> str:
        """Return the name of the gate that checks the requirement for one environment."""
        return f"{self.prefix}verified in {environment}"


class Jump(StrEnum):
    """How far apart two versions are, by their numbers."""

    PATCH = "patch"
    MINOR = "minor"
    MAJOR = "major"


@dataclass(frozen=True, slots=True)
class Standard:
    """Which changes approve themselves. Empty means that it does not matter.

    Attributes:
        risk_tiers: of the project.
        touches: what else must not be changed.
        max_artifacts: how many may change at once.
        largest_jump: between what runs there and what would.
    """

    risk_tiers: tuple[str, ...] = ()
    touches: AppliesTo = field(default_factory=AppliesTo)
    max_artifacts: int | None = None
    largest_jump: Jump | None = None


@dataclass(frozen=True, slots=True)
class Emergency:
    """What holds for an emergency change.

    Attributes:
        approvals: its own rules; None: those of every other change.
        review_within_hours: how soon somebody who had no part in it looks at it afterwards.
        needs_incident: whether it has to name what it mends. Policies that say nothing of emergencies are
            older than that.
    """

    approvals: tuple[ApprovalRule, ...] | None = None
    review_within_hours: int = 72
    needs_incident: bool = False


@dataclass(frozen=True, slots=True)
class Policy:
    """One version of a policy. That nobody approves their own change, no policy can change."""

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
    """Its own approval rules; None: those of every other change."""
    takes_back_by_itself: bool = False
    """Whether the portal asks for the way back when a change fails its verification."""
    standard: Standard | None = None
    baseline_requires: tuple[Requires, ...] = ()
    """The `requires` sections of a combined policy, each with its own soak time."""

    @property
    def promotion_requirements(self) -> tuple[Requires, ...]:
        """Every `requires` section that applies."""
        return (self.requires, *self.baseline_requires)

    @property
    def every_rule(self) -> tuple[ApprovalRule, ...]:
        """All for which anybody signs, in emergencies and on the way back too."""
        return (*self.approvals, *(self.emergency.approvals or ()), *(self.rollback or ()))

    def of_kind(self, kind: str) -> "Policy":
        """Return the policy as it holds for such a change: some kinds may have rules of their own."""
        own = {"emergency": self.emergency.approvals, "rollback": self.rollback}.get(kind)
        # One step back: what was taken back is not taken back again.
        by_itself = self.takes_back_by_itself and kind != "rollback"
        approvals = self.approvals if own is None else own
        return replace(self, approvals=approvals, takes_back_by_itself=by_itself)

    @classmethod
    def from_document(cls, document: Mapping[str, Any]) -> Self:
        """Return the policy of a document that `validate` found nothing wrong with.

        Raises ValueError for another schema, so that a later format is never half understood.
        """
        if document.get("schema") != SCHEMA:
            raise ValueError(f"This is no {SCHEMA} document.")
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
    of_itself = next((kind for question, kind in READ_BY.items() if question in gate), None)
    return Gate(
        name=gate["name"],
        expression=gate.get("expression", ""),
        title=gate.get("title", ""),
        applies_to=AppliesTo(
            kinds=tuple(applies_to.get("kinds", ())),
            artifacts=tuple(applies_to.get("artifacts", ())),
        ),
        evidence=gate.get("evidence") or of_itself,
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
        metrics=tuple(_threshold(each) for each in compare["metrics"]),
        no_champion=NoChampion(compare.get("no_champion", "block")),
    )


def _threshold(each: Mapping[str, Any]) -> MetricThreshold:
    return MetricThreshold(
        metric=each["metric"],
        greater_is_better=each["greater_is_better"],
        slice=each.get("slice", ""),
        threshold=_decimal(each.get("threshold")),
        min_absolute_change=_decimal(each.get("min_absolute_change")),
        min_relative_change=_decimal(each.get("min_relative_change")),
    )


def _reproducibility(asked: Mapping[str, Any]) -> Reproducibility:
    return Reproducibility(
        checks=tuple(CheckName(name) for name in asked.get("checks", EVERY_CHECK)),
        dataset_strength=Strength(asked.get("dataset_strength", "strong")),
    )


def _fairness(asked: Mapping[str, Any]) -> Fairness:
    ratio, difference = _decimal(asked.get("min_ratio")), _decimal(asked.get("max_difference"))
    if ratio is None and difference is None:
        ratio = FOUR_FIFTHS
    return Fairness(
        metric=asked.get("metric", "selection_rate"),
        min_ratio=ratio,
        max_difference=difference,
        min_n=asked.get("min_n", SMALLEST_GROUP),
        attributes=tuple(asked.get("attributes", ())),
        small_slices=SmallSlices(asked.get("small_slices", "block")),
    )


def _licenses(asked: Mapping[str, Any]) -> Licenses:
    return Licenses(
        allow=tuple(asked.get("allow", ())),
        deny=tuple(asked.get("deny", ())),
        unknown=UnknownLicenses(asked.get("unknown", "block")),
        excepted=tuple(asked.get("except", ())),
    )


def _decimal(written: str | int | None) -> Decimal | None:
    return None if written is None else Decimal(written)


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
    own = emergency.get("approvals")
    return Emergency(
        approvals=None if own is None else tuple(_approval(rule) for rule in own),
        review_within_hours=emergency.get("review_within_hours", 72),
        needs_incident=True,
    )


def _requires(requires: Mapping[str, Any]) -> Requires:
    return Requires(
        verified_in=tuple(requires.get("verified_in", ())),
        soak_hours=requires.get("soak_hours"),
    )
