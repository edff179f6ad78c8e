"""Inbox section: configuration changes that the user can approve."""

from collections.abc import Sequence
from typing import Any, Final

from catalog.models import ConfigChange, User
from catalog.visibility import project_is_visible_sql
from portal.inbox.section import Section
from releases.rows import Listed


class ConfigChanges(Section):
    """Pending changes, oldest first."""

    name = "config_changes"
    title = "Configuration changes to review"
    position = 12
    source = """(
            SELECT id AS number, project_id FROM catalog_configchange
            WHERE state = 'pending' AND %(caller)s = ANY(notified_ids)
        ) cr"""
    order = "cr.number"
    waits = True
    row_template = "catalog/config_changes/row.html"

    @property
    def visible(self) -> str:
        """Include organization-wide changes, which have no project."""
        return f"FROM {self.source} WHERE cr.project_id IS NULL OR {project_is_visible_sql('cr.project_id')}"

    def rows(self, ids: Sequence[int]) -> list[Any]:
        changes = ConfigChange.objects.filter(pk__in=ids).defer("diff", "arguments")
        return list(changes.select_related("project", "proposed_by").order_by("pk"))

    def sentence(self, row: Listed, note: str, user: User) -> str:
        """Unused: the row template shows the summary."""
        return note


SECTION: Final = ConfigChanges()
