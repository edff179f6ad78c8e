"""A deployment that someone has stopped gets no further clearance."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.blockers.base import BlockerSource, StartBlocker
from releases.reasons import Wait

_SQL: Final = """
SELECT change_request_id FROM deployments_deployment
WHERE change_request_id = %(change_request)s AND stopped_at IS NOT NULL
"""


def _build_blockers(numbers: Sequence[int]) -> Iterator[StartBlocker]:
    reason = Wait.REQUEST_ENDED("{request} was stopped.", request=f"CR-{numbers[0]}")
    yield StartBlocker(reason.with_advice())


STOPPED_DEPLOYMENT_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
