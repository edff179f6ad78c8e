"""Blocks deployments after a backup is restored, because old approvals could overwrite newer deployments."""

from collections.abc import Iterator, Sequence
from typing import Final

from audit.integrity.restores import RESTORE_BLOCKER_SQL
from releases.blockers.base import BlockerSource, StartBlocker
from releases.reasons import Wait


def _build_blockers(sentences: Sequence[str]) -> Iterator[StartBlocker]:
    """Block every request until a user has confirmed the live state."""
    for sentence in sentences:
        yield StartBlocker(Wait.UNCONFIRMED_RESTORE("{problem}", problem=sentence))


DATABASE_RESTORE_BLOCKER: Final = BlockerSource(
    sql=RESTORE_BLOCKER_SQL, build_blockers=_build_blockers
)
