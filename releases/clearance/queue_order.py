"""Find the change request that is ahead of another in an environment's queue."""

from datetime import datetime, timedelta
from typing import Final

from common.db.raw_sql import fetch_rows
from releases.models import ChangeRequest
from releases.models.change_request import QUEUE_RANK
from releases.reasons import Reason, Wait
from releases.states import PIPELINE_EXECUTOR

_OWN_RANK: Final = QUEUE_RANK.format(kind="cr.kind")
_OTHER_RANK: Final = QUEUE_RANK.format(kind="other.kind")

RUN_WAITING_WINDOW: Final = timedelta(minutes=2)
"""On a pipeline target, a request keeps its place for this long after a run last waited for it."""

# Only a run can start a request for a pipeline target. Without one, it would block the queue for good.
# A rollback still holds promotions, as its pin will: they usually include what it undoes.
_OTHER_CAN_START: Final = f"""(
    other.run_waiting_at > statement_timestamp() - interval '{RUN_WAITING_WINDOW.seconds} seconds'
    OR other.undoes_id IS NOT NULL AND cr.kind = 'promotion'
    OR EXISTS (
        SELECT FROM deployments_dispatch dispatch
        WHERE dispatch.change_request_id = other.number AND dispatch.state = 'started'
    )
    OR NOT EXISTS (
        SELECT FROM releases_statement signed WHERE signed.id = other.statement_id
            AND signed.document -> 'target' ->> 'executor' = '{PIPELINE_EXECUTOR}'
    )
)"""  # noqa: S608 -- composed of constants

# A rollback or an emergency change goes first even while its dry run or its metrics are being read. A
# promotion that started meanwhile would supersede it, or invalidate its approvals.
_OTHER_GOES_FIRST: Final = f"""(
    other.state = 'queued' AND ({_OTHER_RANK}, other.number) < ({_OWN_RANK}, cr.number)
    OR other.state = 'checking' AND {_OTHER_RANK} < {_OWN_RANK}
)"""

_OTHER_HAS_STARTED: Final = "other.state IN ('deploying', 'verifying')"

BLOCKING_REQUEST_SQL: Final = f"""(
    SELECT other.number FROM releases_changerequest other
    WHERE other.environment_id = cr.environment_id AND other.number <> cr.number
        AND other.state IN ('checking', 'queued', 'deploying', 'verifying')
        AND ({_OTHER_HAS_STARTED}
            OR cr.state = 'queued' AND {_OTHER_GOES_FIRST} AND {_OTHER_CAN_START})
    ORDER BY {_OTHER_HAS_STARTED} DESC, {_OTHER_RANK}, other.number LIMIT 1
)"""  # noqa: S608 -- composed of constants
"""SQL for the request that goes before ``cr``: the one in progress, or else the head of the queue."""

MAX_EVALUATION_DELAY: Final = timedelta(minutes=1)
"""A scheduled request whose evaluation is overdue for longer no longer delays the queue."""

# When a freeze ends, several requests join the queue at once. None starts until all have joined.
_BLOCKER_OR_ABOUT_TO_QUEUE: Final = f"""
SELECT coalesce({BLOCKING_REQUEST_SQL}, (
    SELECT min(other.number) FROM releases_changerequest other
    WHERE cr.state = 'queued' AND other.environment_id = cr.environment_id AND other.state = 'scheduled'
        AND other.check_again_at BETWEEN %(since)s AND %(at)s AND {_OTHER_RANK} <= {_OWN_RANK}
))
FROM releases_changerequest cr WHERE cr.number = %(number)s
"""  # noqa: S608 -- composed of constants


def find_request_ahead_in_queue(change_request: ChangeRequest, *, at: datetime) -> int | None:
    """Return the number of the request that goes first, or None if it is this one's turn."""
    params = {"number": change_request.pk, "since": at - MAX_EVALUATION_DELAY, "at": at}
    rows = fetch_rows(_BLOCKER_OR_ABOUT_TO_QUEUE, params)
    return rows[0][0] if rows else None


def describe_request_ahead_in_queue(number: int) -> Reason:
    """Return the reason shown for a request that waits for its turn."""
    return Wait.QUEUED_BEHIND(
        "CR-{change_request} is ahead in this environment's queue.", change_request=number
    )
