"""Inbox section: manual deployments that the user can perform."""

from collections.abc import Mapping
from typing import Any, Final

from deployments.executors.registry import get_executors
from portal.inbox.section import InboxSection, build_can_deploy_sql
from releases.states import PIPELINE_EXECUTOR


class ManualDeploymentsSection(InboxSection):
    """Deployments that are waiting for a user to report the result."""

    name = "to_carry_out"
    title = "Manual deployments"
    position = 10
    source = f"""deployments_deployment d
        JOIN releases_changerequest cr ON cr.number = d.change_request_id
        JOIN deployments_target t ON t.environment_id = d.environment_id
        WHERE d.state = 'waiting' AND t.executor = ANY(%(by_hand)s)
          AND {build_can_deploy_sql("d.environment_id")}"""
    order = "d.give_up_at"
    note_sql = """CASE
        WHEN cr.held_by ->> 0 IS NOT NULL THEN 'Do not deploy now. ' || (cr.held_by ->> 0)
        WHEN cr.run_cleared_at IS NOT NULL THEN 'A pipeline run is deploying this release.'
        ELSE 'Approved. Deploy the release and report the result by '
            || to_char(d.give_up_at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI') || ' UTC.'
    END"""
    page_size = 20
    needs_action = True
    action_label = "Deploy"

    def get_parameters(self) -> Mapping[str, Any]:
        return {
            "by_hand": [
                kind
                for kind, executor in get_executors().items()
                if executor.is_attested and kind != PIPELINE_EXECUTOR
            ]
        }


SECTION: Final = ManualDeploymentsSection()
