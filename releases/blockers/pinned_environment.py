"""Blocks promotions to a pinned environment, so that automation cannot undo a rollback."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.blockers.base import BlockerSource, StartBlocker
from releases.models import Pin

_SQL: Final = """
SELECT id FROM releases_pin
WHERE %(kind)s = 'promotion' AND environment_id = %(environment)s AND ended_at IS NULL
"""


def _build_blockers(pin_ids: Sequence[int]) -> Iterator[StartBlocker]:
    queryset = Pin.objects.filter(pk__in=pin_ids)
    for pin in queryset.select_related("environment", "change_request__release"):
        rollback = pin.change_request
        yield StartBlocker(
            name="pinned",
            message=(
                f"{pin.environment} is pinned because {rollback.label} rolled it back to "
                f"{rollback.release}. A user with deploy permission must unpin it."
            ),
        )


PINNED_ENVIRONMENT_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
