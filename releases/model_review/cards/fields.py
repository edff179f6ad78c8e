"""The model card field definitions that forms, exports, comparisons and checks share.

All values are text, including numbers, as in CycloneDX and Google's toolkit. This avoids rounding.
The titles of required fields are visible to gates as ``card.missing`` and are stored in waivers, so
they must not change.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

MAX_TEXT_LENGTH: Final = 8000
MAX_ITEM_LENGTH: Final = 2000
MAX_LINE_LENGTH: Final = 300
MAX_LIST_ITEMS: Final = 100
MAX_TABLE_ROWS: Final = 300


class CardFieldType(StrEnum):
    """The data type of a card field."""

    TEXT = "text"
    LINE = "line"
    CHOICE = "word"
    LIST = "points"
    TABLE = "rows"


@dataclass(frozen=True, slots=True)
class CardTableColumn:
    """A table column. If ``choices`` is set, the value must be one of them."""

    name: str
    title: str
    max_length: int = MAX_LINE_LENGTH
    choices: tuple[str, ...] = ()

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
    field_type: CardFieldType
    help: str = ""
    columns: tuple[CardTableColumn, ...] = ()
    choices: tuple[str, ...] = ()
    is_required: bool = False


LEARNING_APPROACHES: Final = (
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

CARD_FIELDS: Final = (
    CardField(
        "overview",
        "Overview",
        CardFieldType.TEXT,
        "Describe the model in a few sentences for a new reader.",
    ),
    CardField(
        "intended_use",
        "Intended use",
        CardFieldType.LIST,
        "The model's purpose and the decisions it supports.",
        is_required=True,
    ),
    CardField(
        "out_of_scope",
        "Not to be used for",
        CardFieldType.LIST,
        "Plausible uses that are out of scope.",
        is_required=True,
    ),
    CardField(
        "users", "Users", CardFieldType.LIST, "Who uses the model's output.", is_required=True
    ),
    CardField(
        "limitations",
        "Limitations",
        CardFieldType.LIST,
        "Cases where the model is known to be wrong or has not been tested.",
        is_required=True,
    ),
    CardField(
        "tradeoffs",
        "Trade-offs",
        CardFieldType.LIST,
        "Compromises in the design, such as accuracy for speed.",
    ),
    CardField(
        "ethics",
        "Ethical considerations",
        CardFieldType.TABLE,
        columns=(
            CardTableColumn("name", "Risk", MAX_ITEM_LENGTH),
            CardTableColumn("mitigation", "Mitigation", MAX_ITEM_LENGTH),
        ),
        is_required=True,
    ),
    CardField(
        "fairness",
        "Fairness",
        CardFieldType.TABLE,
        columns=(
            CardTableColumn("group", "Group at risk"),
            CardTableColumn("benefits", "Benefits", MAX_ITEM_LENGTH),
            CardTableColumn("harms", "Harms", MAX_ITEM_LENGTH),
            CardTableColumn("mitigation", "Mitigation", MAX_ITEM_LENGTH),
        ),
    ),
    CardField(
        "approach",
        "Approach",
        CardFieldType.CHOICE,
        "The learning method.",
        choices=LEARNING_APPROACHES,
    ),
    CardField(
        "task",
        "Task",
        CardFieldType.LINE,
        "For example, classification or regression.",
        is_required=True,
    ),
    CardField(
        "architecture_family",
        "Architecture family",
        CardFieldType.LINE,
        "For example, gradient boosting.",
    ),
    CardField(
        "architecture", "Architecture", CardFieldType.LINE, "The specific model architecture."
    ),
    CardField("inputs", "Inputs", CardFieldType.LIST, "The input formats."),
    CardField("outputs", "Outputs", CardFieldType.LIST, "The output formats."),
    CardField(
        "datasets",
        "Data",
        CardFieldType.TABLE,
        columns=(
            CardTableColumn("name", "Name"),
            CardTableColumn("description", "Description", MAX_ITEM_LENGTH),
            CardTableColumn("digest", "Digest"),
            CardTableColumn("link", "Link", MAX_ITEM_LENGTH),
            CardTableColumn("classification", "Classification"),
            CardTableColumn("sensitive", "Sensitive data (a; b)", MAX_ITEM_LENGTH),
            CardTableColumn("owner", "Owner (an organization)"),
            CardTableColumn("steward", "Steward (an organization)"),
            CardTableColumn("custodian", "Custodian (an organization)"),
        ),
        is_required=True,
    ),
    CardField(
        "metrics",
        "Performance",
        CardFieldType.TABLE,
        columns=(
            CardTableColumn("type", "Metric"),
            CardTableColumn("value", "Value"),
            CardTableColumn("slice", "Slice"),
            CardTableColumn("low", "Lower bound"),
            CardTableColumn("high", "Upper bound"),
        ),
        is_required=True,
    ),
    CardField("licence", "License", CardFieldType.LINE, "An SPDX identifier or a license name."),
    CardField(
        "references",
        "References",
        CardFieldType.TABLE,
        columns=(
            CardTableColumn("url", "URL", MAX_ITEM_LENGTH),
            CardTableColumn("type", "Type", choices=tuple(sorted(REFERENCE_KINDS))),
            CardTableColumn("comment", "Comment", MAX_ITEM_LENGTH),
        ),
    ),
)
CARD_FIELD_GROUPS: Final = (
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

CARD_FIELDS_BY_NAME: Final = {field.name: field for field in CARD_FIELDS}
