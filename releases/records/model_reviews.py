"""Record whether a change's models were validated, and their cards reviewed, when it started."""

from collections.abc import Collection
from datetime import datetime
from typing import Final, TypedDict

from django.db import connection, transaction
from django.utils import timezone

from catalog.access.delegations import Delegations, load_delegations
from catalog.models import ArtifactKind, ArtifactVersion
from releases.model_review.cards.valid_reviews import find_valid_reviews
from releases.models import ChangeRecord
from releases.models.review_sql import build_legacy_review_sql
from releases.validation.status import load_validation_results


class ModelReview(TypedDict):
    """An entry of ``ChangeRecord.model_reviews``.

    Attributes:
        validation: a ``ValidationState``.
        validators, card_reviewers: the user who decided, and those whose delegate that user was.
    """

    validation: str
    validators: list[int]
    is_card_reviewed: bool
    card_reviewers: list[int]


BACKFILL_SQL: Final = f"""
UPDATE releases_changerecord rec SET model_reviews = (
    SELECT jsonb_object_agg(model.id, {build_legacy_review_sql("model.id", "started.at")})
    FROM releases_releaseitem item
        JOIN catalog_artifactversion model ON model.id = item.artifact_version_id
        JOIN catalog_artifact model_artifact ON model_artifact.id = model.artifact_id
    WHERE item.release_id = cr.release_id AND model_artifact.kind = '{ArtifactKind.MODEL}')
FROM releases_changerequest cr, LATERAL (
    SELECT min(started_at) AS at FROM deployments_deployment WHERE change_request_id = cr.number) started
WHERE cr.number = rec.change_request_id AND cr.number = ANY(%(numbers)s::bigint[])
    AND rec.model_reviews IS NULL AND started.at IS NOT NULL
"""  # noqa: S608 -- constants


def capture_model_reviews(project_id: int, version_ids: Collection[int]) -> dict[str, ModelReview]:
    """Return what the gates would find now for these model versions, by version ID."""
    if not version_ids:
        return {}
    versions = list(ArtifactVersion.objects.filter(pk__in=version_ids).select_related("artifact"))
    results, reviews = load_validation_results(versions), find_valid_reviews(version_ids)
    delegations, now = load_delegations(project_id), timezone.now()
    entries = {}
    for pk, result in results.items():
        entry = ModelReview(
            validation=result.get_state(now),
            validators=[],
            is_card_reviewed=pk in reviews,
            card_reviewers=[],
        )
        if validation := result.validation:
            entry["validators"] = _list_users(
                validation.validated_by_id, validation.validated_at, delegations
            )
        if review := reviews.get(pk):
            entry["card_reviewers"] = _list_users(
                review.reviewed_by_id, review.reviewed_at, delegations
            )
        entries[str(pk)] = entry
    return entries


def _list_users(user_id: int, at: datetime, delegations: Delegations) -> list[int]:
    return [user_id, *sorted(delegations.principals_of(user_id, at))]


def backfill_model_reviews(numbers: Collection[int]) -> None:
    """Complete the records of deployments that 0.6.0 or earlier started. Idempotent."""
    records = ChangeRecord.objects.filter(
        pk__in=numbers,
        model_reviews__isnull=True,
        change_request__release__items__artifact_version__artifact__kind=ArtifactKind.MODEL,
    )
    if incomplete := list(records.values_list("pk", flat=True)):
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("SET LOCAL jit = off")  # compiling would take longer than the query
            cursor.execute(BACKFILL_SQL, {"numbers": incomplete})
