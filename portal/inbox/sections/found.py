"""Inbox section: open findings in environments that the user can deploy to."""

from collections.abc import Sequence
from typing import Any, Final

from catalog.models import User
from deployments.findings.present import FindingRow
from models_registry.models import Finding
from portal.inbox.section import Section, may_deploy_in
from releases.rows import Listed


class FoundWrong(Section):
    """Open findings, most severe first."""

    name = "found"
    title = "Open findings"
    position = 5
    source = f"""(
            SELECT f.id AS number, f.project_id, f.severity FROM models_registry_finding f
            WHERE f.state = 'open' AND {may_deploy_in("f.environment_id")}
        ) cr WHERE true"""  # noqa: S608 -- composed of constants
    order = "array_position(ARRAY['critical', 'high', 'medium', 'low'], cr.severity::text), cr.number DESC"
    most = 20
    waits = True
    row_template = "deployments/finding_row.html"

    def rows(self, ids: Sequence[int]) -> list[Any]:
        related = ("project", "environment", "model", "owner")
        findings = Finding.objects.filter(pk__in=ids).select_related(*related).in_bulk()
        return [FindingRow(findings[pk]) for pk in ids if pk in findings]

    def sentence(self, row: Listed, note: str, user: User) -> str:
        """Unused: the row template shows the finding."""
        return note


SECTION: Final = FoundWrong()
