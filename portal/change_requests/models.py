"""The models of a change request, for its header and overview."""

from models_registry.inventory.tiers import get_highest_tier
from portal.change_requests.detail import ChangeRequestDetail
from releases.model_review.comparison.summary import (
    ModelSummary,
    get_decision_time,
    load_model_summaries,
)


def build_model_summaries(detail: ChangeRequestDetail) -> list[ModelSummary]:
    """Return a summary of each model that the request changes."""
    request = detail.change_request
    changed = [row for row in detail.context.models.comparisons if not row.is_same]
    if not changed:
        return []
    return load_model_summaries(
        changed,
        request.environment.name,
        decided_at=get_decision_time(request, detail.data.approvals),
        card_at=get_decision_time(request, ()),
    )


def get_model_tier(detail: ChangeRequestDetail) -> str:
    """Return the highest risk tier of the release's models, or an empty string if it has none."""
    models = detail.context.models
    return get_highest_tier(filter(None, models.risk_tiers.values())) if models.versions else ""
