"""Blocks a release whose images could not be found in their registry just before the start."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.blockers.base import BlockerSource, StartBlocker
from releases.reasons import Wait

# Rollbacks and emergency changes do not wait for a registry that gives no answer. Only the dry runs
# of open requests repeat the check, so it cannot block a request that has started or has no target.
_SQL: Final = """
SELECT c.message FROM releases_releaseitem i
JOIN catalog_imagecheck c ON c.version_id = i.artifact_version_id
JOIN catalog_ociregistry r ON r.id = c.registry_id AND r.removed_at IS NULL
WHERE i.release_id = %(release)s
    AND (c.result = 'missing' OR (c.result <> 'found' AND %(kind)s = 'promotion'))
    AND EXISTS (
        SELECT FROM releases_changerequest
        WHERE number = %(change_request)s AND dry_run_due_at IS NOT NULL AND imported IS NULL
            AND state IN ('checking', 'approved', 'scheduled', 'queued')
    )
ORDER BY i.id
"""


def _build_blockers(messages: Sequence[str]) -> Iterator[StartBlocker]:
    for message in messages:
        yield StartBlocker(
            Wait.MISSING_IMAGE("{problem} The check is repeated automatically.", problem=message)
        )


MISSING_IMAGE_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
