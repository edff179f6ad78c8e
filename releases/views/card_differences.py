"""The differences between two revisions of a model card, as table rows."""

from typing import Any

from releases.model_review.cards.content import (
    OWNER_TITLE,
    RISK_TIER_TITLE,
    diff_card_content,
    diff_card_metrics,
)
from releases.models import CardRevision, ModelCard
from releases.views.card_baseline import find_review_baseline


def describe_unreviewed_changes(card: ModelCard, revision: CardRevision) -> dict[str, Any] | None:
    if revision.number != card.revision or card.is_reviewed:
        return None
    baseline = find_review_baseline(card)
    if baseline is None:
        return None
    old, new = baseline.content, revision.content
    return {
        "rows": list(diff_card_content(old | {"metrics": []}, new | {"metrics": []})),
        "metrics": diff_card_metrics(old, new),
        "people": diff_ownership(baseline, revision),
        "old_label": f"Version {baseline.card.artifact_version.version}, revision {baseline.number}",
    }


def diff_ownership(old: CardRevision, new: CardRevision) -> list[dict[str, str]]:
    def name(revision: CardRevision) -> str:
        return revision.owner.display_name if revision.owner else ""

    pairs = (
        (OWNER_TITLE, name(old), name(new)),
        (RISK_TIER_TITLE, old.get_risk_tier_display(), new.get_risk_tier_display()),
    )
    return [
        {"name": title, "change": _classify_change(before, after), "old": before, "new": after}
        for title, before, after in pairs
        if before != after
    ]


def _classify_change(before: str, after: str) -> str:
    if before and after:
        return "changed"
    return "removed" if before else "added"
