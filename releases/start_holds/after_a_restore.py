"""Blocks deployments after a backup is restored, because old approvals could overwrite newer deployments."""

from collections.abc import Iterator, Sequence
from typing import Final

from audit.completeness.restores import WHY_NOTHING_BEGINS
from releases.start_holds.hold import Reason, StartHold


def _said(sentences: Sequence[str]) -> Iterator[StartHold]:
    """Block every request until a user has confirmed the live state."""
    for sentence in sentences:
        yield StartHold(name="after_a_restore", sentence=sentence)


AFTER_A_RESTORE: Final = Reason(found=WHY_NOTHING_BEGINS, said=_said)
