"""The model card field definitions that forms, exports, comparisons and checks share.

All values are text, including numbers, as in CycloneDX and Google's toolkit. This avoids rounding.
The titles of required fields are visible to gates as ``card.missing`` and are stored in waivers, so
they must not change.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

LONGEST_TEXT: Final = 8000
LONGEST_POINT: Final = 2000
LONGEST_LINE: Final = 300
MOST_POINTS: Final = 100
MOST_ROWS: Final = 300


class Shape(StrEnum):
    """The data type of a card field."""

    TEXT = "text"
    LINE = "line"
    WORD = "word"
    POINTS = "points"
    ROWS = "rows"


@dataclass(frozen=True, slots=True)
class Column:
    """A table column. If ``choices`` is set, the value must be one of them."""

    name: str
    title: str
    longest: int = LONGEST_LINE
    words: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """The title without its input hint in parentheses."""
        return self.title.partition(" (")[0]


@dataclass(frozen=True, slots=True)
class CardField:
    """A model card field.

    Attributes:
        name: The key in documents and in the API.
        columns: The columns of a table field. The first is required in every row.
        choices: The allowed values of a choice field.
        is_required: Whether a complete card must have a value.
    """

    name: str
    title: str
    shape: Shape
    help: str = ""
    columns: tuple[Column, ...] = ()
    words: tuple[str, ...] = ()
    is_needed: bool = False


APPROACHES: Final = (
    "supervised", "unsupervised", "reinforcement-learning", "semi-supervised", "self-supervised",
)  # fmt: skip
"""CycloneDX 1.7, ``modelParameters.approach.type``."""

REFERENCE_KINDS: Final = frozenset(
    {
        "vcs", "issue-tracker", "website", "documentation", "support", "distribution", "license",
        "release-notes", "model-card", "log", "configuration", "evidence", "attestation",
        "threat-model", "adversary-model", "risk-assessment", "static-analysis-report",
        "dynamic-analysis-report", "runtime-analysis-report", "component-analysis-report",
        "maturity-report", "certification-report", "quality-metrics", "patent", "citation", "other",
    }
)  # fmt: skip
"""The CycloneDX external reference types that are relevant to models."""

FIELDS: Final = (
    CardField(
        "overview",
        "Overview",
        Shape.TEXT,
        "Describe the model in a few sentences for a new reader.",
    ),
    CardField(
        "intended_use",
        "Intended use",
        Shape.POINTS,
        "The model's purpose and the decisions it supports.",
        is_needed=True,
    ),
    CardField(
        "out_of_scope",
        "Not to be used for",
        Shape.POINTS,
        "Plausible uses that are out of scope.",
        is_needed=True,
    ),
    CardField("users", "Users", Shape.POINTS, "Who uses the model's output.", is_needed=True),
    CardField(
        "limitations",
        "Limitations",
        Shape.POINTS,
        "Cases where the model is known to be wrong or has not been tested.",
        is_needed=True,
    ),
    CardField(
        "tradeoffs",
        "Trade-offs",
        Shape.POINTS,
        "Compromises in the design, such as accuracy for speed.",
    ),
    CardField(
        "ethics",
        "Ethical considerations",
        Shape.ROWS,
        columns=(
            Column("name", "Risk", LONGEST_POINT),
            Column("mitigation", "Mitigation", LONGEST_POINT),
        ),
        is_needed=True,
    ),
    CardField(
        "fairness",
        "Fairness",
        Shape.ROWS,
        columns=(
            Column("group", "Group at risk"),
            Column("benefits", "Benefits", LONGEST_POINT),
            Column("harms", "Harms", LONGEST_POINT),
            Column("mitigation", "Mitigation", LONGEST_POINT),
        ),
    ),
    CardField("approach", "Approach", Shape.WORD, "The learning method.", words=APPROACHES),
    CardField(
        "task", "Task", Shape.LINE, "For example, classification or regression.", is_needed=True
    ),
    CardField(
        "architecture_family", "Architecture family", Shape.LINE, "For example, gradient boosting."
    ),
    CardField("architecture", "Architecture", Shape.LINE, "The specific model architecture."),
    CardField("inputs", "Inputs", Shape.POINTS, "The input formats."),
    CardField("outputs", "Outputs", Shape.POINTS, "The output formats."),
    CardField(
        "datasets",
        "Data",
        Shape.ROWS,
        columns=(
            Column("name", "Name"),
            Column("description", "Description", LONGEST_POINT),
            Column("digest", "Digest"),
            Column("link", "Link", LONGEST_POINT),
            Column("classification", "Classification"),
            Column("sensitive", "Sensitive data (a; b)", LONGEST_POINT),
            Column("owner", "Owner (an organization)"),
            Column("steward", "Steward (an organization)"),
            Column("custodian", "Custodian (an organization)"),
        ),
        is_needed=True,
    ),
    CardField(
        "metrics",
        "Performance",
        Shape.ROWS,
        columns=(
            Column("type", "Metric"),
            Column("value", "Value"),
            Column("slice", "Slice"),
            Column("low", "Lower bound"),
            Column("high", "Upper bound"),
        ),
        is_needed=True,
    ),
    CardField("licence", "License", Shape.LINE, "An SPDX identifier or a license name."),
    CardField(
        "references",
        "References",
        Shape.ROWS,
        columns=(
            Column("url", "URL", LONGEST_POINT),
            Column("type", "Type", words=tuple(sorted(REFERENCE_KINDS))),
            Column("comment", "Comment", LONGEST_POINT),
        ),
    ),
)
GROUPS: Final = (
    ("Purpose", ("overview", "intended_use", "out_of_scope", "users")),
    ("Limitations and fairness", ("limitations", "tradeoffs", "ethics", "fairness")),
    (
        "Model details",
        ("approach", "task", "architecture_family", "architecture", "inputs", "outputs"),
    ),
    ("Data and performance", ("datasets", "metrics")),
    ("License and references", ("licence", "references")),
)
"""The sections in which pages and the form group the fields."""

BY_NAME: Final = {field.name: field for field in FIELDS}
