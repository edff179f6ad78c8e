"""Inbox section: open findings in environments that the user can deploy to, or on their models."""

from collections.abc import Sequence
from typing import Final

from catalog.templatetags.status_styles import StatusStyle
from catalog.templatetags.ui import shorten_digests
from deployments.findings.display import FindingRow, with_condition_text
from models_registry.models import Finding
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection, build_can_deploy_sql
from releases.validation.findings import CONDITION_OVERDUE

_SEVERITY_RANK: Final = "array_position(ARRAY['critical', 'high', 'medium', 'low'], severity::text)"


class OpenFindingsSection(InboxSection):
    """Open findings, most severe first. A condition that is overdue in several environments has one row."""

    name = "found"
    title = "Open findings"
    position = 5
    source = f"""(
            SELECT DISTINCT ON (subject) f.id AS number, f.project_id, f.severity,
                CASE f.kind WHEN '{CONDITION_OVERDUE}' THEN f.place ELSE f.id::text END AS subject
            FROM models_registry_finding f
            WHERE f.state = 'open' AND ({build_can_deploy_sql("f.environment_id")}
                OR f.inventory_model_id IS NOT NULL AND f.owner_id = %(caller)s)
            ORDER BY subject, {_SEVERITY_RANK}, f.id
        ) cr WHERE true"""  # noqa: S608 -- composed of constants
    order = f"{_SEVERITY_RANK}, cr.number DESC"
    page_size = 20
    needs_action = True
    lists_requests = False

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        related = ("project", "environment", "model")
        findings = (
            with_condition_text(Finding.objects.filter(pk__in=ids))
            .select_related(*related)
            .in_bulk()
        )
        return [_build_row(findings[pk]) for pk in ids if pk in findings]


def _build_row(finding: Finding) -> InboxRow:
    row = FindingRow(finding)
    location = " ".join(part.name for part in (finding.project, finding.environment) if part)
    return InboxRow(
        key=f"finding-{finding.pk}",
        url=row.url,
        title=row.heading,
        when=finding.found_at,
        reason=location,
        status=StatusStyle(row.tone, "alert-triangle", finding.get_severity_display()),
        ask=shorten_digests(finding.sentence),
    )


SECTION: Final = OpenFindingsSection()
