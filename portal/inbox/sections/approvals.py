"""Inbox section: requests that need the user's approval, highest risk first."""

from typing import Final

from catalog.models import User
from common.text_lists import join_with_and
from portal.inbox.explanation import describe_progress
from portal.inbox.section import InboxSection
from releases.changes.list_rows import (
    RequestSummary,
    awaits_risk_acceptance,
    get_approvable_rules,
    is_listed,
)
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

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        if awaits_risk_acceptance(row.rules):
            return "Decide on a new serious risk."
        if is_listed(row.rules, "can_confirm", user):
            return f"Endorse the request{describe_progress(row)}."
        titles = get_approvable_rules(row.rules, user)
        if titles and len(row.rules) > 1:
            return f"Review for {join_with_and(titles)}{describe_progress(row)}."
        return f"Review the request{describe_progress(row)}."


SECTION: Final = ApprovalsSection()
