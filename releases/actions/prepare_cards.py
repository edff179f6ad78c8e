"""Create the cards of new model versions, and keep them current until someone relies on them."""

from collections.abc import Collection

from django.db import transaction
from django.db.models import Exists, Max, OuterRef, Q

from catalog.models import ArtifactKind, ArtifactVersion, get_system_user
from common.governance import Safeguard, governed
from releases.actions.save_card import get_model_card
from releases.model_review.cards.prefill import get_initial_card_content, get_initial_ownership
from releases.model_review.cards.revisions import (
    ModelCardDraft,
    get_current_revision,
    is_unchanged,
    write_card_revision,
)
from releases.models import Approval, CardRevision, ModelCard
from releases.validation.card_reviews import carry_review_over


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(savepoint=False)
def prepare_model_cards(version_ids: Collection[int]) -> None:
    """Idempotent. A model gets automatic cards once it has a card, or an owner and a purpose."""
    if not version_ids:
        return
    has_card = Exists(ModelCard.objects.filter(artifact_version__artifact=OuterRef("artifact")))
    is_described = Q(
        artifact__inventory_model__owner__isnull=False, artifact__inventory_model__purpose__gt=""
    )
    versions = ArtifactVersion.objects.filter(
        has_card | is_described, pk__in=version_ids, artifact__kind=ArtifactKind.MODEL
    )
    locked = versions.select_for_update(of=("self",), no_key=True).select_related(
        "artifact__project"
    )
    for version in locked.order_by("pk"):
        revision = get_current_revision(get_model_card(version))
        if _is_replaceable(version, revision):
            revision = _write_automatic_revision(version, revision)
        if revision:
            carry_review_over(revision)


def _is_replaceable(version: ArtifactVersion, revision: CardRevision | None) -> bool:
    """Leave what a person wrote or reviewed, and what approvers saw."""
    if revision and (
        not revision.is_automatic or revision.reviews.filter(carried_from=None).exists()
    ):
        return False
    approvals = Approval.objects.filter(
        change_request__release__artifact_versions=version, voided_at=None
    )
    return not approvals.exists()


def _write_automatic_revision(
    version: ArtifactVersion, current: CardRevision | None
) -> CardRevision:
    content, source, previous = get_initial_card_content(version)
    owner, tier = get_initial_ownership(version, previous)
    others = ModelCard.objects.filter(artifact_version__artifact=version.artifact_id).exclude(
        artifact_version=version
    )
    draft = ModelCardDraft(
        content=content,
        owner=owner,
        risk_tier=tier,
        source=source,
        review_by=others.aggregate(due=Max("next_review_at"))["due"] if previous else None,
    )
    if current and is_unchanged(current, draft):
        return current
    return write_card_revision(
        current.card if current else None, version, draft, by=get_system_user()
    )
