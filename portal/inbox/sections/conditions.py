"""Inbox section: open conditions that the user owns."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.templatetags.status_styles import StatusStyle
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection
from releases.models import Condition
from releases.models.validation import ABANDONED_STATES

_OVERDUE: Final = StatusStyle("bad", "alert-triangle", "Overdue")


class ConditionsSection(InboxSection):
    """Open conditions, earliest due date first."""

    name = "conditions"
    title = "Your conditions"
    position = 16
    source = """(
            SELECT c.id AS number, c.project_id, c.due_on FROM releases_condition c
            WHERE c.owner_id = %(caller)s AND c.closed_at IS NULL AND NOT EXISTS (
                SELECT FROM releases_changerequest r
                WHERE r.number = c.change_request_id AND r.state = ANY(%(abandoned)s))
        ) cr WHERE true"""
    order = "cr.due_on, cr.number"
    needs_action = True
    lists_requests = False

    def get_parameters(self) -> Mapping[str, Any]:
        return {"abandoned": [str(state) for state in ABANDONED_STATES]}

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        return [
            InboxRow(
                key=f"condition-{condition.pk}",
                url=condition.get_absolute_url(),
                title=f"{condition.project.name}: {condition}",
                when=condition.set_at,
                reason=condition.text,
                ask=f"Due {condition.due_on}. Set by {condition.set_by.display_name} in {condition.origin}.",
                status=_OVERDUE if condition.state == "overdue" else None,
            )
            for condition in Condition.objects.filter(pk__in=ids).for_display()
        ]


SECTION: Final = ConditionsSection()
