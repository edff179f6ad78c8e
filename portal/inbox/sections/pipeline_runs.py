"""Inbox section: requests that could be deployed, but have no pipeline run."""

from typing import Final

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary
from releases.clearance.pipeline_start import NO_RUN_WAITS_SQL


class PipelineRunsSection(InboxSection):
    """The target has no trigger, or the start failed."""

    name = "pipeline_runs"
    title = "Needs a pipeline run"
    position = 11
    source = f"""releases_changerequest cr JOIN deployments_dispatch d ON d.change_request_id = cr.number
        WHERE {NO_RUN_WAITS_SQL} AND %(caller)s = ANY(d.assignee_ids)"""
    order = "cr.kind = 'promotion', cr.number"
    note_sql = "d.detail"
    needs_action = True
    action_label = "Deploy"

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        return (
            f"{note} Fix the cause, then retry."
            if note
            else f"Run the pipeline for CR-{row.number}."
        )


SECTION: Final = PipelineRunsSection()
