"""The table of change requests, shared by the project's list and the cross-project list."""

from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import urlencode

from django.db.models import F, QuerySet
from django.db.models.functions import Lower
from django.http import HttpRequest
from django.urls import reverse

from catalog.accounts.lookup import build_display_name
from catalog.models.project import RiskTier
from catalog.views.sorting import SortColumn, Sorting, rank_by
from releases.changes.list_rows import build_request_row, load_request_summaries, summarize_blockers
from releases.models import ChangeRequest
from releases.states import ChangeRequestState

PAGE_SIZE: Final = 25

COLUMNS: Final = {
    "number": SortColumn("Request", descending_first=True),
    "project": SortColumn("Project", Lower("project__name")),
    "release": SortColumn("Release", F("release_id"), descending_first=True),
    "environment": SortColumn("Environment", F("environment__name")),
    "state": SortColumn("State", rank_by("state", ChangeRequestState.values)),
    "risk": SortColumn(
        "Risk tier", rank_by("project__risk_tier", RiskTier.values), descending_first=True
    ),
    "kind": SortColumn("Kind", F("kind")),
    "requester": SortColumn("Requester", Lower(build_display_name("requested_by"))),
    "requested": SortColumn("Requested", F("requested_at"), descending_first=True),
}


def get_change_sorting(request: HttpRequest) -> Sorting:
    return Sorting(request, COLUMNS, default="-number")


def build_change_table(
    request: HttpRequest, requests: QuerySet[ChangeRequest], filters: Mapping[str, str]
) -> dict[str, Any]:
    """Return the context of ``releases/change_table.html``.

    Args:
        filters: the parameters that select the same requests in the cross-project list.
    """
    sorting = get_change_sorting(request)
    page = sorting.paginate(requests, size=PAGE_SIZE, load_rows=load_request_summaries)
    params = {**filters, "sort": sorting.parameter}
    query = urlencode({name: value for name, value in params.items() if value})
    return {
        "sorting": sorting,
        "shown": page,
        "requests": [build_request_row(row, ask=summarize_blockers(row)) for row in page.rows],
        "reset_url": request.path,
        "export_url": f"{reverse('portal:changes-file')}?{query}",
        "review_url": f"{reverse('portal:board')}?{query}",
    }
