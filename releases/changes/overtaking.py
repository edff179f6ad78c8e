"""Find open promotions that a newer version or a later build has overtaken."""

from typing import Final

from common.db.raw_sql import fetch_rows

OVERTAKEN_BY_SQL: Final = """CASE WHEN cr.kind = 'promotion'
    AND cr.state IN ('checking', 'blocked', 'awaiting_approval', 'approved', 'scheduled', 'queued')
THEN coalesce(
    (SELECT max((deployed ->> 'change_request')::bigint) FROM jsonb_array_elements(cr.running) deployed
     WHERE ((deployed ->> 'is_newer')::boolean OR (deployed ->> 'is_assumed_newer')::boolean)
       AND (deployed ->> 'is_certain')::boolean IS NOT false),
    (SELECT number FROM (
        SELECT number, release_id FROM releases_changerequest ahead
        WHERE ahead.environment_id = cr.environment_id AND ahead.release_id > cr.release_id
          AND ahead.kind <> 'rollback'
          AND (ahead.state IN ('deploying', 'verifying')
            OR ahead.state = 'deployed' AND ahead.deployed_at > cr.requested_at
            OR ahead.state IN ('approved', 'scheduled', 'queued')
              AND cr.state IN ('checking', 'blocked', 'awaiting_approval'))
        ORDER BY number DESC OFFSET 0
     ) ahead WHERE EXISTS (
        SELECT FROM releases_releaseitem own_item
        JOIN catalog_artifactversion own ON own.id = own_item.artifact_version_id, LATERAL (
            SELECT v.id, v.artifact_id, v.digest FROM releases_releaseitem item
            JOIN catalog_artifactversion v ON v.id = item.artifact_version_id
            WHERE item.release_id = ahead.release_id OFFSET 0
        ) later
        WHERE own_item.release_id = cr.release_id AND later.artifact_id = own.artifact_id
          AND later.id > own.id AND later.digest <> own.digest OFFSET 0
     ) ORDER BY number DESC LIMIT 1)
) END"""
"""SQL for the number of the request that overtook ``cr``, or null.

That request has deployed a newer version of one of its artifacts, or has a later build of one and is
further along: approved while ``cr`` is not, deploying, or deployed since ``cr`` was submitted.
``OFFSET 0`` makes PostgreSQL stop at the newest match, instead of comparing every later version.
"""

_QUERY: Final = f"SELECT {OVERTAKEN_BY_SQL} FROM releases_changerequest cr WHERE cr.number = %s"  # noqa: S608 -- a constant


def find_overtaking_request(number: int) -> int | None:
    return next((row[0] for row in fetch_rows(_QUERY, [number])), None)
