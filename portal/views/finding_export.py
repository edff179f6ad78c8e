"""Export the filtered list of findings as CSV."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from django.http import HttpRequest

from assurance.csv_text import format_csv_row
from catalog.views.csv_download import reject_invalid_query, stream_csv
from deployments.findings.display import get_finding_title
from deployments.views.finding_list import FindingsPage
from models_registry.models import Finding

COLUMNS: Final = (
    "id", "project", "risk", "environment", "model", "location", "kind", "title", "severity", "state",
    "message", "assignee", "found_at", "settled_at", "accepted_until", "comment",
)  # fmt: skip


class FindingsExport(FindingsPage):
    """``/findings/export.csv``: accepts the same filters and order as the list."""

    def get(self, request: HttpRequest, **kwargs: Any) -> Any:
        """Stream the CSV file."""
        return reject_invalid_query(self.filter_form, self.sorting) or stream_csv(
            "findings", self._iter_lines()
        )

    def _iter_lines(self) -> Iterator[str]:
        yield format_csv_row(COLUMNS)
        for batch in self.sorting.iter_batches(self.get_findings()):
            yield "".join(format_csv_row(_get_cells(finding)) for finding in batch)


def _get_cells(finding: Finding) -> Sequence[Any]:
    project, environment, model = finding.project, finding.environment, finding.model
    return [
        finding.pk, project and project.slug, project and project.risk_tier,
        environment and environment.name, model and model.name, finding.place, finding.kind,
        get_finding_title(finding), finding.severity, finding.state, finding.sentence,
        finding.owner and finding.owner.display_name, finding.found_at, finding.settled_at,
        finding.accepted_until, finding.comment,
    ]  # fmt: skip
