"""Blocks a project's promotions while the review of an emergency change is overdue."""

from collections.abc import Iterator, Sequence
from datetime import UTC
from typing import Final

from releases.models import Review
from releases.start_holds.hold import Reason, StartHold

# Rollbacks and emergency changes are not blocked.
_FOUND: Final = """
SELECT v.id FROM releases_review v JOIN releases_changerequest cr ON cr.number = v.change_request_id
WHERE %(kind)s = 'promotion' AND cr.project_id = %(project)s AND v.reviewed_at IS NULL AND v.due_at <= %(at)s
"""


def _said(review_ids: Sequence[int]) -> Iterator[StartHold]:
    for review in Review.objects.filter(pk__in=review_ids).order_by("due_at"):
        yield StartHold(
            name="overdue_review",
            sentence=(
                f"The review of the emergency change CR-{review.change_request_id} was due by "
                f"{review.due_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}. This request continues once "
                "the review is completed."
            ),
        )


OVERDUE_REVIEW: Final = Reason(found=_FOUND, said=_said)
