"""Inbox section: release trains with members that need the user's approval."""

from collections.abc import Sequence
from typing import Any, Final

from catalog.models import User
from catalog.models.visibility import build_project_is_visible_sql
from deployments.trains.models import ReleaseTrain
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary


class TrainSection(InboxSection):
    """Base class for sections of trains. ``source`` selects members as ``member`` and ``request``."""

    row_template = "trains/inbox_row.html"
    order = "cr.number"

    @property
    def from_clause(self) -> str:
        """List each train once, if the user can view a matching member."""
        return f"""FROM (
            SELECT DISTINCT member.train_id AS number FROM {self.source}
                AND {build_project_is_visible_sql("request.project_id")}
        ) cr"""  # noqa: S608 -- composed of constants

    def load_rows(self, ids: Sequence[int]) -> list[Any]:
        trains = ReleaseTrain.objects.filter(pk__in=ids).select_related("created_by")
        return [{"train": train, "section": self.name} for train in trains.order_by("pk")]

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        """Unused: the row template describes the train."""
        return note


class TrainReviewsSection(TrainSection):
    """Adds nothing to the inbox badge, which already counts each member."""

    name = "train_reviews"
    title = "Release trains to review"
    position = 19
    source = """releases_changerequest request
        JOIN trains_trainmember member ON member.change_request_id = request.number
        WHERE request.state = 'awaiting_approval'
          AND request.waiting_for @> ARRAY[%(caller)s]::bigint[]"""


SECTION: Final = TrainReviewsSection()
