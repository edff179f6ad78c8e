"""Demo model cards: one complete and reviewed, and one with an overdue review."""

import io
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from catalog.models import ArtifactVersion, User
from releases.actions.import_card import import_model_card
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.model_review.cards.prefill import get_initial_card_content
from releases.models import CardRevision

CARD_CONTENT: Final[Mapping[str, Any]] = {
    "overview": (
        "Estimates the probability of default on a consumer loan from the application and the "
        "credit bureau record."
    ),
    "intended_use": [
        "Consumer loans up to 50,000 for applicants who have had an account for at least six months",
        "Decision support for a loan officer, who can override the result",
    ],
    "out_of_scope": ["Mortgages and business loans", "Debt collection", "Loan pricing"],
    "users": ["Loan officers", "Appeals team"],
    "limitations": [
        "Less accurate for thin-file applicants (under six months of credit history)",
        "Income is self-reported and not verified",
        "The training data starts in 2019 and covers no period of high unemployment",
    ],
    "tradeoffs": ["Shallow trees trade some accuracy for explainability"],
    "ethics": [
        {
            "name": "Age and region may be proxies for each other",
            "mitigation": "Fairness gate by sex and age, and a quarterly review by region",
        },
        {
            "name": "A declined application can affect the applicant for years",
            "mitigation": "Every declined application includes reasons and can be appealed",
        },
    ],
    "fairness": [
        {
            "group": "Applicants aged 18 to 30",
            "harms": "Lower acceptance rate than other groups",
            "mitigation": "The four-fifths rule is checked before every release",
        }
    ],
    "approach": "supervised",
    "task": "classification",
    "architecture_family": "gradient boosting",
    "architecture": "HistGradientBoostingClassifier",
    "inputs": ["38 numeric features from the application and the credit bureau record"],
    "outputs": ["Probability of default between 0 and 1"],
    "licence": "Proprietary",
    "references": [
        {
            "url": "https://git.demo.example/credit-scoring/credit-model",
            "type": "vcs",
            "comment": "Training code",
        }
    ],
}
README: Final = """---
license: other
license_name: Proprietary
pipeline_tag: tabular-classification
library_name: scikit-learn
tags:
- credit
---

# credit-model 8

## Model description

Same as model 7, with income verified against payroll.

## Bias, Risks, and Limitations

- Payroll data is not available for self-employed applicants.
"""


def create_reviewed_card(version: ArtifactVersion, users: Mapping[str, User]) -> CardRevision:
    """Save a complete model card and have the validator review it."""
    content, source, _ = get_initial_card_content(version)
    revision = save_model_card(
        version,
        {**content, **CARD_CONTENT},
        owner=users["ines"],
        risk_tier="critical",
        note="Agreed with the loan officers.",
        source=source,
        by=users["lena"],
    )
    review_model_card(
        revision.card,
        revision=revision.number,
        comment="The limitations match the validation results.",
        by=users["viktor"],
    )
    return revision


def create_provisional_card(version: ArtifactVersion, users: Mapping[str, User]) -> CardRevision:
    """Import and complete a model card, with a review that is valid for only one day."""
    imported = import_model_card(
        version, io.BytesIO(README.encode()), file_name="README.md", by=users["mei"]
    )
    content, _, _ = get_initial_card_content(version)
    revision = save_model_card(
        version,
        {**content, **imported.content},
        owner=users["ines"],
        risk_tier="critical",
        note="All other fields are the same as for model 7.",
        by=users["mei"],
    )
    review_model_card(
        revision.card,
        revision=revision.number,
        next_review_at=timezone.now() + timedelta(days=1),
        comment="Reviewed for staging only. Review again when the fairness report is available.",
        by=users["lena"],
    )
    return revision
