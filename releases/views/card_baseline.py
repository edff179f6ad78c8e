"""Find the reviewed revision that a card's reviewer compares it with."""

from django.db.models import Case, Exists, OuterRef, When

from releases.approvals.duties.involvement import get_model_involvement
from releases.models import CardReview, CardRevision, ModelCard


def find_review_baseline(card: ModelCard) -> CardRevision | None:
    """Return the card's last approved revision, or else that of another version of the model.

    An approval does not count if changes were requested on the same revision afterward. There is no
    baseline if its reviewer has since been identified as an author of the model.
    """
    objections = CardReview.objects.filter(
        revision=OuterRef("revision"), sent_back=True, pk__gt=OuterRef("pk")
    )
    review = (
        CardReview.objects.filter(
            ~Exists(objections),
            sent_back=False,
            carried_from=None,
            revision__card__artifact_version__artifact=card.artifact_version.artifact_id,
        )
        .exclude(revision__card=card, revision__number=card.revision)
        .select_related("revision__owner", "revision__card__artifact_version__artifact")
        .order_by(Case(When(revision__card=card, then=0), default=1), "-pk")
        .first()
    )
    if review is None:
        return None
    involvement = get_model_involvement(review.revision.card.artifact_version)
    return (
        None if involvement.reason(review.reviewed_by_id, review.reviewed_at) else review.revision
    )
