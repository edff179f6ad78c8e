"""Blocks a project's promotions while the review of an emergency change is overdue."""

from collections.abc import Iterator, Sequence
from datetime import UTC
from typing import Final

from releases.blockers.base import BlockerSource, StartBlocker
from releases.models import Review
from releases.reasons import Wait

# Rollbacks and emergency changes are not blocked.
_SQL: Final = """
SELECT v.id FROM releases_review v JOIN releases_changerequest cr ON cr.number = v.change_request_id
WHERE %(kind)s = 'promotion' AND cr.project_id = %(project)s AND v.reviewed_at IS NULL AND v.due_at <= %(at)s
"""


def _build_blockers(review_ids: Sequence[int]) -> Iterator[StartBlocker]:
    for review in (
        Review.objects.filter(pk__in=review_ids).select_related("change_request").order_by("due_at")
    ):
        reason = Wait.OVERDUE_REVIEW(
            "The review of the {kind} CR-{change_request} was due by {due}. This request continues "
            "once the review is completed.",
            kind=review.change_request.review_subject,
            change_request=review.change_request_id,
            due=f"{review.due_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}",
        )
        yield StartBlocker(reason)


OVERDUE_REVIEW_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
