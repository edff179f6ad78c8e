"""Inbox section: release trains that have stopped and need a decision."""

from typing import Final

from portal.inbox.section import build_can_deploy_sql
from portal.inbox.sections.train_reviews import TrainSection


class StoppedTrainsSection(TrainSection):
    """Shown to the train's creator, and to users who can deploy where the problem is."""

    name = "stopped_trains"
    title = "Stopped release trains"
    position = 11
    source = f"""trains_releasetrain train
        JOIN trains_trainmember member ON member.train_id = train.id
        JOIN releases_changerequest request ON request.number = member.change_request_id
        WHERE train.state IN ('stopped', 'rollback_stopped')
          AND (%(caller)s IN (train.created_by_id, train.rollback_by_id)
            OR member.problem <> '' AND {build_can_deploy_sql("request.environment_id")})"""
    needs_action = True


SECTION: Final = StoppedTrainsSection()
