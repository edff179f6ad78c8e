"""Inbox section: release trains that are paused or have stopped, and need a decision."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from catalog.models.visibility import IS_VISIBLE_SQL
from catalog.templatetags.status_styles import get_status_style
from deployments.trains.models import ReleaseTrain
from deployments.trains.states import TrainState
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection, build_can_deploy_sql


class StoppedTrainsSection(InboxSection):
    """Shown to the train's creator, and to users who can deploy where the problem is."""

    name = "stopped_trains"
    title = "Stopped release trains"
    position = 11
    source = f"""trains_releasetrain train
        JOIN trains_trainmember member ON member.train_id = train.id
        JOIN releases_changerequest request ON request.number = member.change_request_id
        WHERE train.state IN ('paused', 'stopped', 'rollback_stopped')
          AND (%(caller)s IN (train.created_by_id, train.rollback_by_id)
            OR member.problem <> '' AND {build_can_deploy_sql("request.environment_id")})"""
    order = "cr.number"
    needs_action = True
    lists_requests = False

    @property
    def from_clause(self) -> str:
        """List each train once, if the user can view a matching member."""
        return f"""FROM (
            SELECT DISTINCT member.train_id AS number FROM {self.source}
                AND {IS_VISIBLE_SQL.format(column="request.project_id")}
        ) cr"""  # noqa: S608 -- composed of constants

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        return [
            InboxRow(
                key=train.label,
                label=train.label,
                url=train.get_absolute_url(),
                title=train.name,
                when=train.state_since,
                reason="Release train",
                status=replace(
                    get_status_style("warn" if train.state == TrainState.PAUSED else "failed"),
                    label=train.get_state_display(),
                ),
                ask="Resume the train, or roll it back.",
            )
            for train in ReleaseTrain.objects.filter(pk__in=ids).order_by("pk")
        ]


SECTION: Final = StoppedTrainsSection()
