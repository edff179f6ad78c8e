"""SQL that reads a deployed model's validation and card review from its change record."""

from releases.models.review_sql import build_legacy_review_sql


def build_model_review_sql(number: str, version_id: str, started_at: str) -> str:
    """Return a subquery with one row and the column ``entry``, a ``ModelReview``.

    Until the sweep has backfilled an older record, the query derives the entry in the same way.
    """
    return f"""(SELECT coalesce(
        (SELECT model_reviews -> {version_id}::text FROM releases_changerecord
            WHERE change_request_id = {number}),
        {build_legacy_review_sql(version_id, started_at)}) AS entry OFFSET 0)"""


def build_corrected_on_sql(number: str, version_id: str, users: str) -> str:
    """Return the UTC date since which the record's corrections count one of the users as the model's author.

    ``users`` is a JSON array of IDs. The result is NULL if the latest correction does not.
    """
    return f"""(SELECT to_char(min(correction.recorded_at) AT TIME ZONE 'UTC', 'YYYY-MM-DD')
    FROM releases_recordcorrection correction, jsonb_array_elements(correction.authorship -> 'authors') party
    WHERE correction.record_id = {number} AND {users} @> (party -> 'user')
        AND (party -> 'vouched_for' = to_jsonb({version_id})
            OR (SELECT lower(authors::text)::jsonb FROM catalog_artifactversion WHERE id = {version_id})
                @> jsonb_build_array(party -> 'identity'))
    HAVING max(correction.position) = (
        SELECT max(position) FROM releases_recordcorrection WHERE record_id = {number}))"""
