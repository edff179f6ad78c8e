"""Inbox section: waiver requests that the user can grant."""

from typing import Final

from portal.inbox.section import InboxSection


class WaiverRequestsSection(InboxSection):
    """Pending requests whose gate still blocks, oldest first. Superusers need the role too."""

    name = "waiver_requests"
    title = "Waiver requests"
    position = 19
    source = """(
        SELECT wr.change_request_id AS number, min(wr.id) AS id FROM releases_waiverrequest wr
        JOIN releases_changerequest blocked ON blocked.number = wr.change_request_id
        WHERE wr.state = 'pending' AND blocked.state = 'blocked' AND %(caller)s <> ALL(wr.excluded_ids)
          AND EXISTS (SELECT FROM releases_gateresult g
            WHERE g.change_request_id = blocked.number AND g.name = wr.gate
              AND g.outcome IN ('fail', 'error', 'inconclusive'))
          AND EXISTS (SELECT FROM catalog_environmentuserobjectpermission held
            JOIN auth_permission perm ON perm.id = held.permission_id AND (perm.codename = 'waive_gate'
              OR (perm.codename = 'approve_change' AND wr.waiver_id IS NOT NULL))
            WHERE held.content_object_id = blocked.environment_id AND held.user_id = %(caller)s
              AND (held.expires_at IS NULL OR held.expires_at > statement_timestamp()))
          AND NOT EXISTS (SELECT FROM releases_contributor own
            WHERE own.change_request_id = blocked.number AND own.person_id = %(caller)s
              AND NOT own.may_approve AND wr.waiver_id IS NULL)
        GROUP BY wr.change_request_id
    ) oldest JOIN releases_changerequest cr USING (number) WHERE true"""
    order = "oldest.id"
    note_sql = """(
        SELECT coalesce(nullif(u.full_name, ''), u.username) || ' requested a waiver of the gate '
            || wr.gate || ': ' || wr.reason
        FROM releases_waiverrequest wr JOIN catalog_user u ON u.id = wr.requested_by_id
        WHERE wr.id = oldest.id)"""
    needs_action = True
    action_label = "Review"


SECTION: Final = WaiverRequestsSection()
