"""Find the reviews that count for the current revisions of model cards."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from django.db.models import Exists, F, OuterRef, Q

from catalog.access.involvement import Involvement
from catalog.artifacts.identity import find_fact_sources, find_same_content, prefetch_same_content
from catalog.models import ArtifactVersion
from releases.model_review.independence import load_model_involvements
from releases.models import CardReview, ModelCard, Validation, ValidationOutcome


def find_valid_reviews(version_ids: Collection[int]) -> dict[int, CardReview]:
    """Return the independent review of each version's card, unless someone has objected since.

    The versions may belong to any projects. The number of queries is constant.
    """
    reviews = _load_confirmations(version_ids) if version_ids else []
    if not reviews:
        return {}
    origins = [review.carried_from for review in reviews if review.carried_from]
    versions = {_get_version(review) for review in (*reviews, *origins)}
    prefetch_same_content(versions)
    involvements, objections = load_model_involvements(versions), find_objections(versions)
    lapsed = _find_lapsed(reviews, versions) if origins else set()
    valid = {}
    for review in reviews:
        version = _get_version(review)
        objection = objections.get(version.pk)
        is_overruled = review.pk in lapsed or (objection and objection.pk > review.pk)
        if not is_overruled and _is_independent(review, involvements):
            valid[version.pk] = review
    return valid


def prefetch_reviews(cards: Collection[ModelCard]) -> None:
    """Load ``is_reviewed`` for all of these instances, which must be short-lived."""
    valid = find_valid_reviews([card.artifact_version_id for card in cards if card.is_confirmed])
    for card in cards:
        vars(card)["has_valid_review"] = card.artifact_version_id in valid


def find_objections(versions: Collection[ArtifactVersion]) -> dict[int, CardReview]:
    """Return the latest review of the same content under another name, if it requested changes."""
    sources = find_fact_sources(versions)
    reviews = CardReview.objects.filter(
        revision__card__artifact_version__in=[row for rows in sources.values() for row in rows]
    ).select_related("revision__card__artifact_version__artifact")
    latest = {_get_version(review): review for review in reviews.order_by("id")}
    objections = {}
    for pk, others in sources.items():
        candidates = [latest[other] for other in others if other in latest]
        review = max(candidates, key=lambda row: row.pk, default=None)
        if review and review.sent_back:
            objections[pk] = review
    return objections


def _get_version(review: CardReview) -> ArtifactVersion:
    return review.revision.card.artifact_version


def _load_confirmations(version_ids: Collection[int]) -> list[CardReview]:
    """Return the reviews of complete, current revisions since the last request for changes, oldest first."""
    objections = CardReview.objects.filter(
        revision=OuterRef("revision"), sent_back=True, pk__gte=OuterRef("pk")
    )
    reviews = CardReview.objects.filter(
        ~Exists(objections),
        revision__card__artifact_version__in=version_ids,
        revision__number=F("revision__card__revision"),
        revision__is_complete=True,
    )
    artifact = "revision__card__artifact_version__artifact"
    reviews = reviews.select_related(artifact, f"carried_from__{artifact}")
    return list(
        reviews.defer("revision__content", "carried_from__revision__content").order_by("pk")
    )


def _is_independent(review: CardReview, involvements: Mapping[int, Involvement]) -> bool:
    authors = involvements[_get_version(review).pk]
    writers = authors.including([review.revision.saved_by_id], "wrote this card")
    if writers.reason(review.reviewed_by_id, review.reviewed_at):
        return False
    origin = review.carried_from
    return origin is None or not any(
        people.reason(origin.reviewed_by_id, origin.reviewed_at)
        for people in (authors, involvements[_get_version(origin).pk])
    )


def _find_lapsed(reviews: Sequence[CardReview], versions: Collection[ArtifactVersion]) -> set[int]:
    """A carried-over review ends with an objection to an earlier use of its origin, or a later rejection."""
    carried = [review for review in reviews if review.carried_from_id]
    first_objected = _find_first_objected({review.carried_from_id for review in carried})
    same_content = find_same_content(versions)
    artifacts = {row.artifact_id for rows in (versions, *same_content.values()) for row in rows}
    rejections = _load_rejections(artifacts)
    lapsed = set()
    for review in carried:
        version = _get_version(review)
        labels = [row for row in same_content[version.pk] if row.digest == version.digest]
        is_rejected = any(
            rejection.validated_at >= review.reviewed_at and rejection.covers(version)
            for label in (version, *labels)
            for rejection in rejections[label.artifact_id]
        )
        if is_rejected or first_objected.get(review.carried_from_id, review.pk) < review.pk:
            lapsed.add(review.pk)
    return lapsed


def _find_first_objected(origin_ids: Collection[int | None]) -> dict[int | None, int]:
    """Return the ID of each origin's first use whose revision was sent back afterward."""
    objections = CardReview.objects.filter(
        revision=OuterRef("revision"), sent_back=True, pk__gt=OuterRef("pk")
    )
    uses = CardReview.objects.filter(
        Q(pk__in=origin_ids) | Q(carried_from__in=origin_ids), Exists(objections)
    )
    return {
        origin or pk: pk for pk, origin in uses.order_by("-pk").values_list("pk", "carried_from")
    }


def _load_rejections(artifact_ids: Collection[int]) -> Mapping[int | None, list[Validation]]:
    rows = Validation.objects.filter(
        inventory_model__artifact__in=artifact_ids, outcome=ValidationOutcome.REJECTED
    )
    rejections = defaultdict(list)
    for row in rows.select_related("inventory_model", "artifact_version"):
        rejections[row.inventory_model.artifact_id].append(row)
    return rejections
