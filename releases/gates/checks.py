"""Gate types other than CEL expressions: model comparison, reproducibility, fairness and licenses.

Threshold names and semantics follow MLflow's `MetricThreshold`. Numbers are decimals, written as
strings in a policy, so that 0.80 is exact.
"""

from dataclasses import dataclass
from decimal import Decimal
from enum import StrEnum
from typing import Final


class NoChampionAction(StrEnum):
    """What a comparison does when no version is deployed yet."""

    BLOCK = "block"
    PASS = "pass"  # noqa: S105 -- a verdict


@dataclass(frozen=True, slots=True)
class MetricThreshold:
    """The requirement for one metric, overall or per slice.

    Attributes:
        metric: the name in the metrics report, the MLflow run or the fairness report.
        greater_is_better: the direction; gates never infer it.
        slice: empty for the overall value, or ``attribute=value`` with shell wildcards.
        threshold: the minimum value, or the maximum if lower is better.
        min_absolute_change: the required improvement over the champion; if negative, the allowed
            regression.
        min_relative_change: the same, as a fraction of the champion's value.
        dataset: the name or digest of the data; if empty, the value on every dataset must pass.
    """

    metric: str
    greater_is_better: bool
    slice: str = ""
    threshold: Decimal | None = None
    min_absolute_change: Decimal | None = None
    min_relative_change: Decimal | None = None
    dataset: str = ""

    @property
    def needs_champion(self) -> bool:
        """Whether the requirement is relative to the deployed version."""
        return self.min_absolute_change is not None or self.min_relative_change is not None


@dataclass(frozen=True, slots=True)
class ComparisonCheck:
    """Compares the requested version (challenger) with the deployed one (champion)."""

    metrics: tuple[MetricThreshold, ...]
    no_champion: NoChampionAction = NoChampionAction.BLOCK
    spares_deployed: bool = False
    """Whether the deployed version, and one that a rollback restores, get only a warning."""
    allows_missing_comparison: bool = False
    """Whether a held-out value without a counterpart of the champion's is a serious risk, not a block."""


class ReproducibilityCheckName(StrEnum):
    """The items of the reproducibility checklist."""

    COMMIT = "commit"
    CLEAN_TREE = "clean_tree"
    PARAMETERS = "parameters"
    DATASET = "dataset"
    ENVIRONMENT = "environment"
    IMAGE = "image"


class DigestStrength(StrEnum):
    """How reliably a digest identifies the content of a dataset."""

    WEAK = "weak"
    STRONG = "strong"


ALL_REPRODUCIBILITY_CHECKS: Final = tuple(ReproducibilityCheckName)


@dataclass(frozen=True, slots=True)
class ReproducibilityCheck:
    """The checks that must pass, and the required strength of dataset digests."""

    checks: tuple[ReproducibilityCheckName, ...] = ALL_REPRODUCIBILITY_CHECKS
    dataset_strength: DigestStrength = DigestStrength.STRONG


class UnknownLicenseAction(StrEnum):
    """How to treat components whose license is missing or not listed by SPDX."""

    BLOCK = "block"
    ALLOW = "allow"


@dataclass(frozen=True, slots=True)
class LicenseCheck:
    """The licenses allowed for an item's components, as SPDX IDs with shell wildcards.

    Attributes:
        allow: if empty, every SPDX license that `deny` does not match.
        excepted: manually reviewed packages, as package URLs without a version.
    """

    allow: tuple[str, ...] = ()
    deny: tuple[str, ...] = ()
    unknown: UnknownLicenseAction = UnknownLicenseAction.BLOCK
    excepted: tuple[str, ...] = ()


class SmallSliceAction(StrEnum):
    """How to treat slices with fewer than `min_n` cases."""

    BLOCK = "block"
    LEAVE_OUT = "leave_out"


FOUR_FIFTHS_RULE_RATIO: Final = Decimal("0.8")
"""29 CFR 1607.4 D: a selection rate below four fifths of the highest is taken as adverse impact."""


@dataclass(frozen=True, slots=True)
class FairnessCheck:
    """The allowed disparity between groups.

    Without `attributes`, all attributes in the report are checked.
    """

    metric: str = "selection_rate"
    min_ratio: Decimal | None = FOUR_FIFTHS_RULE_RATIO
    max_difference: Decimal | None = None
    min_n: int = 1
    attributes: tuple[str, ...] = ()
    small_slices: SmallSliceAction = SmallSliceAction.BLOCK
