"""Inbox section: configuration changes that the user can approve."""

from collections.abc import Mapping
from typing import Final

from catalog.models import ConfigChange
from catalog.models.visibility import IS_VISIBLE_SQL
from catalog.protection.reviewer_sql import REVIEWABLE_CHANGES_SQL
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection


class ConfigChangesSection(InboxSection):
    """Pending changes, oldest first."""

    name = "config_changes"
    title = "Configuration changes to review"
    position = 12
    source = f"(SELECT id AS number, project_id FROM ({REVIEWABLE_CHANGES_SQL}) AS reviewable) cr"  # noqa: S608 -- a constant
    order = "cr.number"
    note_sql = "cr.total::text"
    needs_action = True
    lists_requests = False

    @property
    def from_clause(self) -> str:
        """Include organization-wide changes, which have no project. A review is one row."""
        return f"""FROM (
            SELECT min(cr.number) AS number, count(DISTINCT cr.number) AS total
            FROM {self.source} JOIN catalog_configchange grouped ON grouped.id = cr.number
            WHERE cr.project_id IS NULL OR {IS_VISIBLE_SQL.format(column="cr.project_id")}
            GROUP BY coalesce(grouped.review::text, cr.number::text)
        ) cr WHERE true"""  # noqa: S608 -- constants

    def load_rows_with_notes(self, notes: Mapping[int, str]) -> list[InboxRow]:
        changes = ConfigChange.objects.with_related().filter(pk__in=list(notes)).defer("arguments")
        return [
            InboxRow(
                key=f"config-change-{change.pk}",
                url=change.get_absolute_url() if notes[change.pk] == "1" else change.review_url,
                title=_build_title(change, int(notes[change.pk])),
                when=change.proposed_at,
                reason=change.project.name if change.project else "Organization-wide",
                ask=f"Proposed by {change.proposed_by.display_name}.",
            )
            for change in changes.select_related("project", "proposed_by").order_by("pk")
        ]


def _build_title(change: ConfigChange, count: int) -> str:
    return (
        f"Review {count} changes ({change.title}, and {count - 1} more)"
        if count > 1
        else change.title
    )


SECTION: Final = ConfigChangesSection()
