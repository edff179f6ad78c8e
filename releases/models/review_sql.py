"""Backfill the validations and card reviews of deployments that 0.6.0 or earlier started.

Those releases recorded neither, so this SQL derives them from their dates and today's identities. It repeats
their rule, and must not follow changes to ``releases.model_review.independence``.
"""

from typing import Final

from catalog.models import ConfigChangeState
from releases.models.validation import ValidationState

_SAME_CONTENT: Final = """catalog_artifactversion subject
    JOIN catalog_artifact subject_artifact ON subject_artifact.id = subject.artifact_id
    JOIN catalog_artifactversion same ON same.digest = subject.digest
    JOIN catalog_artifact same_artifact
        ON same_artifact.id = same.artifact_id AND same_artifact.project_id = subject_artifact.project_id"""


def build_legacy_review_sql(version_id: str, at: str) -> str:
    """Return the version's ``ModelReview`` at that time. The arguments are SQL expressions."""
    return f"""({_build_validation_sql(version_id, at)} || (
    SELECT jsonb_build_object('is_card_reviewed', reviewers IS NOT NULL,
        'card_reviewers', coalesce(reviewers, '{{}}'))
    FROM (SELECT {_build_card_reviewers_sql(version_id, at)} AS reviewers OFFSET 0) card_review))"""


def _build_authors_sql(version_id: str) -> str:
    """Return a query for the IDs of the users who trained or registered the version's content."""
    return f"""
SELECT contributor.id FROM {_SAME_CONTENT}
    LEFT JOIN models_registry_modelversion imported ON imported.artifact_version_id = same.id
    LEFT JOIN models_registry_retrainingrequest training ON training.version_id = imported.id
    CROSS JOIN LATERAL (
        SELECT unnest(same.authors_named_by || same.vouched_by || same.registered_by_id
            || training.requested_by_id)
        UNION ALL SELECT proposed_by_id FROM catalog_configchange
        WHERE id = ANY(same.confirmation_ids || training.confirmation_ids)
            AND state <> '{ConfigChangeState.APPLIED}'
        UNION ALL SELECT matched.user_id FROM jsonb_array_elements(same.authors) author, LATERAL (
            SELECT account.user_id FROM (VALUES
                ('email', author ->> 'email', 2), ('scm_login', author ->> 'login', 4),
                ('mlflow', author ->> 'mlflow', 6),
                ('scm_login', substring(lower(author ->> 'email')
                    FROM '^(?:[0-9]+[+-])?(.+)@(?:users[.])?noreply[.]'), 8)
            ) claimed (kind, name, rank), LATERAL (
                SELECT user_id, rank FROM catalog_identity
                WHERE kind = claimed.kind AND lower(value) = lower(claimed.name)
                UNION ALL SELECT id, rank + 1 FROM catalog_user
                WHERE claimed.kind = 'email' AND email <> '' AND lower(email) = lower(claimed.name)
                UNION ALL SELECT user_id, 10 FROM catalog_identityclaim
                WHERE kind = claimed.kind AND value = lower(claimed.name)
            ) account
            ORDER BY account.rank FETCH FIRST ROW WITH TIES
        ) matched
    ) contributor (id)
WHERE subject.id = {version_id} AND same.id <= subject.id"""


def _build_acting_sql(user_id: str, at: str, project_id: str) -> str:
    """Return an array of the user, if any, and everyone they acted for at that time."""
    return f"""ARRAY(
    WITH RECURSIVE acting (id) AS (
        SELECT {user_id}
        UNION SELECT absence.person_id FROM acting
            JOIN catalog_deputy delegate ON delegate.person_id = acting.id
            JOIN catalog_absence absence ON absence.id = delegate.absence_id
            JOIN catalog_membership original ON original.id = delegate.stands_for_id
            LEFT JOIN catalog_membership granted ON granted.id = delegate.membership_id
        WHERE original.project_id = {project_id}
            AND {at} >= greatest(absence.starts_at, coalesce(delegate.named_at, granted.created_at))
            AND {at} < least(absence.ends_at, absence.ended_at, original.expires_at, original.ended_at,
                granted.ended_at)
    ) SELECT id FROM acting WHERE id IS NOT NULL)"""


def _build_card_reviewers_sql(version_id: str, at: str) -> str:
    """Return the users behind an independent review of the card with no later objection, or else NULL."""
    authors = f"ARRAY({_build_authors_sql('card.artifact_version_id')}) || revision.saved_by_id"
    reviewers = _build_acting_sql("review.reviewed_by_id", "review.reviewed_at", "card.project_id")
    return f"""(
SELECT {reviewers} FROM releases_modelcard card
    CROSS JOIN LATERAL (SELECT id, saved_by_id, is_complete FROM releases_cardrevision
        WHERE card_id = card.id AND saved_at <= {at} ORDER BY number DESC LIMIT 1) revision
    JOIN releases_cardreview review ON review.revision_id = revision.id
WHERE card.artifact_version_id = {version_id} AND revision.is_complete AND review.reviewed_at <= {at}
    AND NOT EXISTS (SELECT FROM releases_cardreview
        WHERE revision_id = revision.id AND id >= review.id AND sent_back AND reviewed_at <= {at})
    AND (SELECT later.sent_back FROM {_SAME_CONTENT}
            JOIN releases_modelcard other_card ON other_card.artifact_version_id = same.id
            JOIN releases_cardrevision other_revision ON other_revision.card_id = other_card.id
            JOIN releases_cardreview later ON later.revision_id = other_revision.id
        WHERE subject.id = card.artifact_version_id AND same.id <> subject.id
            AND later.id > review.id AND later.reviewed_at <= {at}
        ORDER BY later.id DESC LIMIT 1) IS NOT TRUE
    AND NOT {reviewers} && ({authors})
    AND (review.carried_from_id IS NULL
        OR {_build_origin_stands_sql(at)} AND NOT {_build_rejected_since_sql(at)})
ORDER BY review.id DESC LIMIT 1)"""


def _build_origin_stands_sql(at: str) -> str:
    """A carried-over review ends with its origin, and with an objection to a version in between."""
    versions = "ANY(ARRAY[source.artifact_version_id, card.artifact_version_id])"
    authors = f"ARRAY({_build_authors_sql(versions)})"
    reviewers = _build_acting_sql("origin.reviewed_by_id", "origin.reviewed_at", "card.project_id")
    return f"""EXISTS (
    SELECT FROM releases_cardreview origin
        JOIN releases_cardrevision reviewed ON reviewed.id = origin.revision_id
        JOIN releases_modelcard source ON source.id = reviewed.card_id
    WHERE origin.id = review.carried_from_id AND NOT {reviewers} && {authors} AND NOT EXISTS (
        SELECT FROM releases_cardreview earlier JOIN releases_cardreview objection USING (revision_id)
        WHERE origin.id IN (earlier.id, earlier.carried_from_id) AND earlier.id < review.id
            AND objection.id > earlier.id AND objection.sent_back AND objection.reviewed_at <= {at})
    OFFSET 0)"""


def _build_rejected_since_sql(at: str) -> str:
    """Return the condition that a validation rejected the card's content after the review."""
    return f"""EXISTS (
    SELECT FROM {_SAME_CONTENT}
        JOIN model_inventory_inventorymodel record ON record.artifact_id = same.artifact_id
        JOIN releases_validation rejection ON rejection.inventory_model_id = record.id
        LEFT JOIN catalog_artifactversion covered ON covered.id = rejection.artifact_version_id
    WHERE subject.id = card.artifact_version_id AND coalesce(covered.digest = subject.digest, true)
        AND rejection.outcome = 'rejected' AND rejection.validated_at BETWEEN review.reviewed_at AND {at}
    OFFSET 0)"""


def _build_validation_sql(version_id: str, at: str) -> str:
    """Return a JSON object with the version's ``ValidationState`` and its validators."""
    owner_id = f"""(SELECT id FROM catalog_user WHERE pseudonym = (
        SELECT e.facts #>> '{{data,owner}}' FROM audit_event e
        WHERE e.stream = 'inventory-model/' || record.id AND e.facts -> 'data' ? 'owner'
            AND e.recorded_at <= {at}
        ORDER BY e.stream_seq DESC LIMIT 1))"""
    people = f"ARRAY({_build_authors_sql(version_id)}) || record.merged_owner_ids || {owner_id}"
    validators = _build_acting_sql("own.validated_by_id", "own.validated_at", "record.project_id")
    return f"""(
WITH covering AS (
    SELECT DISTINCT ON (same.artifact_id) validation.*, subject.registered_at,
        same.artifact_id = subject.artifact_id AS is_own
    FROM {_SAME_CONTENT}
        JOIN model_inventory_inventorymodel record ON record.artifact_id = same.artifact_id
        JOIN releases_validation validation ON validation.inventory_model_id = record.id
        LEFT JOIN catalog_artifactversion covered ON covered.id = validation.artifact_version_id
    WHERE subject.id = {version_id} AND coalesce(covered.digest = subject.digest, true)
        AND greatest(validation.validated_at, same.registered_at) <= {at}
    ORDER BY same.artifact_id, validation.id DESC
)
SELECT jsonb_build_object('validators', {validators}, 'validation', CASE
    WHEN rejection.id IS NOT NULL
        AND (own.id > rejection.id AND own.validated_at > own.registered_at) IS NOT TRUE
        THEN '{ValidationState.REJECTED}'
    WHEN own.id IS NULL THEN '{ValidationState.MISSING}'
    WHEN own.expires_on < ({at} AT TIME ZONE 'UTC')::date THEN '{ValidationState.EXPIRED}'
    WHEN {validators} && ({people}) THEN '{ValidationState.NOT_INDEPENDENT}'
    ELSE '{ValidationState.CURRENT}' END)
FROM (SELECT max(id) AS id FROM covering WHERE outcome = 'rejected') rejection
    LEFT JOIN covering own ON own.is_own
    LEFT JOIN model_inventory_inventorymodel record ON record.id = own.inventory_model_id)"""
