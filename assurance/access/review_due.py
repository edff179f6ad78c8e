"""Access review schedule: each project's last review and next due date."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from django.utils import timezone

from assurance.access.models import AccessReview, AccessReviewState
from catalog.models import Project

REVIEW_INTERVAL: Final = timedelta(days=90)
"""The time between reviews. The compliance check allows two more days."""
DUE_SOON_PERIOD: Final = timedelta(days=14)


class ReviewStatus(StrEnum):
    FIRST = "first"
    """The project has never been reviewed, and its first review is not due soon."""
    CURRENT = "current"
    OPEN = "open"
    DUE = "due"
    OVERDUE = "overdue"


@dataclass(frozen=True, kw_only=True)
class ProjectReviewStatus:
    """The access review status of one project.

    Attributes:
        due_at: The due date of the open review, or of the next review if none is open.
    """

    project: Project
    last: AccessReview | None
    open: AccessReview | None
    due_at: datetime
    standing: ReviewStatus


def get_review_statuses(projects: Iterable[Project]) -> list[ProjectReviewStatus]:
    """Return the review status of each project. Runs two queries."""
    project_list = list(projects)
    reviews = AccessReview.objects.filter(project__in=project_list).select_related(
        "owner", "project"
    )
    signed = reviews.filter(state=AccessReviewState.SIGNED).defer("document")
    last = {
        review.project_id: review
        for review in signed.order_by("project_id", "-id").distinct("project_id")
    }
    opened = {review.project_id: review for review in reviews.filter(state=AccessReviewState.OPEN)}
    now = timezone.now()
    return [
        _build_status(project, last.get(project.pk), opened.get(project.pk), now)
        for project in project_list
    ]


def _build_status(
    project: Project, last: AccessReview | None, opened: AccessReview | None, now: datetime
) -> ProjectReviewStatus:
    since = (last.signed_at if last else None) or project.created_at
    due_at = opened.due_at if opened else since + REVIEW_INTERVAL
    if due_at < now:
        status = ReviewStatus.OVERDUE
    elif opened:
        status = ReviewStatus.OPEN
    elif due_at - now < DUE_SOON_PERIOD:
        status = ReviewStatus.DUE
    else:
        status = ReviewStatus.CURRENT if last else ReviewStatus.FIRST
    return ProjectReviewStatus(
        project=project, last=last, open=opened, due_at=due_at, standing=status
    )
