"""Inbox section: requests that need the user's approval, highest risk first."""

from typing import Final

from portal.inbox.section import InboxSection
from releases.models.change_request import WAITS_FOR_CALLER_SQL


class ApprovalsSection(InboxSection):
    """Change requests for which the user's approval would count toward a quorum."""

    name = "to_sign"
    title = "Needs your approval"
    position = 20
    source = f"releases_changerequest cr WHERE {WAITS_FOR_CALLER_SQL}"
    order = """cr.kind <> 'emergency',
        (SELECT array_position(ARRAY['critical', 'high', 'medium'], p.risk_tier::text)
         FROM catalog_project p WHERE p.id = cr.project_id) NULLS LAST,
        (SELECT array_position(ARRAY['production', 'staging', 'testing'], e.tier::text)
         FROM catalog_environment e WHERE e.id = cr.environment_id) NULLS LAST,
        cr.number DESC"""
    page_size = 20
    needs_action = True
    action_label = "Review"
    shows_state = False
    train_route = "deployments:review-train"


SECTION: Final = ApprovalsSection()
