"""Inbox section: configuration changes that the user can approve."""

from collections.abc import Sequence
from typing import Any, Final

from catalog.models import ConfigChange, User
from catalog.models.visibility import build_project_is_visible_sql
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary


class ConfigChangesSection(InboxSection):
    """Pending changes, oldest first."""

    name = "config_changes"
    title = "Configuration changes to review"
    position = 12
    source = """(
            SELECT id AS number, project_id FROM catalog_configchange
            WHERE state = 'pending' AND %(caller)s = ANY(notified_ids)
        ) cr"""
    order = "cr.number"
    needs_action = True
    row_template = "catalog/config_changes/row.html"

    @property
    def from_clause(self) -> str:
        """Include organization-wide changes, which have no project."""
        return (
            f"FROM {self.source} WHERE cr.project_id IS NULL OR "
            f"{build_project_is_visible_sql('cr.project_id')}"
        )

    def load_rows(self, ids: Sequence[int]) -> list[Any]:
        changes = ConfigChange.objects.filter(pk__in=ids).defer("diff", "arguments")
        return list(changes.select_related("project", "proposed_by").order_by("pk"))

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        """Unused: the row template shows the summary."""
        return note


SECTION: Final = ConfigChangesSection()
