"""Inbox section: the user's own requests that cannot proceed without action."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from portal.inbox.explanation import describe_wait
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary
from releases.states import UNSUCCESSFUL_STATES, ChangeRequestState


class BlockedRequestsSection(InboxSection):
    """Blocked requests, and recently unsuccessful ones that no later request has superseded."""

    name = "stuck"
    title = "Blocked or unsuccessful"
    position = 30
    source = """mine JOIN releases_changerequest cr USING (number)
        WHERE (cr.state = 'blocked'
            OR cr.state = ANY(%(stuck)s) AND cr.state_since > statement_timestamp() - interval '7 days'
              AND NOT EXISTS (SELECT FROM releases_changerequest later
                WHERE later.environment_id = cr.environment_id AND later.number > cr.number
                  AND (later.release_id = cr.release_id OR later.state = 'deployed' AND NOT EXISTS (
                    SELECT v.artifact_id FROM releases_releaseitem i
                    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
                    WHERE i.release_id = cr.release_id
                    EXCEPT SELECT v.artifact_id FROM releases_releaseitem i
                    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
                    WHERE i.release_id = later.release_id))))
          AND EXISTS (SELECT FROM releases_contributor own
            WHERE own.change_request_id = cr.number AND own.person_id = %(caller)s)"""
    note_sql = """CASE
        WHEN cr.state = 'rejected' THEN (
            SELECT a.comment FROM releases_approval a
            WHERE a.change_request_id = cr.number AND a.decision = 'rejected' ORDER BY a.id DESC LIMIT 1)
        WHEN cr.state IN ('failed', 'errored', 'aborted_by_freeze') THEN (
            SELECT d.reason FROM deployments_deployment d
            WHERE d.change_request_id = cr.number ORDER BY d.id DESC LIMIT 1)
        WHEN cr.state = 'blocked' THEN (
            SELECT CASE wr.state
                WHEN 'pending' THEN 'A waiver is requested.'
                WHEN 'declined' THEN 'The waiver request was declined: ' || wr.comment END
            FROM releases_waiverrequest wr
            WHERE wr.change_request_id = cr.number AND EXISTS (SELECT FROM releases_gateresult g
                WHERE g.change_request_id = cr.number AND g.name = wr.gate
                  AND g.outcome IN ('fail', 'error', 'inconclusive'))
            ORDER BY wr.id DESC LIMIT 1)
        END"""

    def get_parameters(self) -> Mapping[str, Any]:
        return {"stuck": [str(state) for state in UNSUCCESSFUL_STATES]}

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        if row.state == ChangeRequestState.EXPIRED:
            return "The request expired before it received all required approvals."
        return f"{note} {describe_wait(row)}".strip()


SECTION: Final = BlockedRequestsSection()
