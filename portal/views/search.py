"""Search by change request number, release, artifact, project, commit or digest."""

import re
from typing import Any, Final

from django.db.models import Q, QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.models import ArtifactVersion, Project
from catalog.views.page import Page
from deployments.lineage.dataset_versions import get_dataset_url, is_digest
from releases.changes.list_rows import LIST_RELATED_FIELDS, build_request_row
from releases.models import ChangeRequest, Release

MAX_QUERY_LENGTH: Final = 200
MAX_RESULTS: Final = 20
_NUMBER_PATTERN: Final = re.compile(r"(?:cr-?)?(\d{1,18})", re.IGNORECASE)
_DIGEST_PATTERN: Final = re.compile(r"(?:sha256:)?([0-9a-f]{7,64})", re.IGNORECASE)


class SearchPage(Page):
    """``/search/?q=``."""

    template_name = "portal/search.html"

    @property
    def term(self) -> str:
        """The search term, truncated and without NUL characters."""
        return self.request.GET.get("q", "").replace("\x00", "").strip()[:MAX_QUERY_LENGTH]

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the change request if the term is a label such as CR-12."""
        number = _NUMBER_PATTERN.fullmatch(self.term)
        if number and not self.term.isdigit():
            change_request = self._get_visible_requests().filter(number=int(number[1])).first()
            if change_request is not None:
                return redirect("portal:change-request", change_request.number)
        return super().get(request, **kwargs)

    def get_context(self) -> dict[str, Any]:
        """Return up to 20 results of each type."""
        term = self.term
        if not term:
            return {"words": ""}
        digest = _DIGEST_PATTERN.fullmatch(term)
        number = _NUMBER_PATTERN.fullmatch(term)
        requests = self._get_visible_requests().filter(number=int(number[1])) if number else None
        results = {
            "requests": [build_request_row(request) for request in requests[:MAX_RESULTS]]
            if requests is not None
            else [],
            "releases": list(self._search_releases(term, digest)[:MAX_RESULTS]),
            "versions": list(self._search_versions(term, digest)[:MAX_RESULTS]),
            "projects": list(
                Project.objects.visible_to(self.caller).filter(
                    Q(slug__istartswith=term) | Q(name__istartswith=term)
                )[:MAX_RESULTS]
            ),
        }
        data_url = get_dataset_url(term) if is_digest(term) else ""
        return {"words": term, "found_any": any(results.values()), "data_url": data_url, **results}

    def _get_visible_requests(self) -> "QuerySet[ChangeRequest]":
        return ChangeRequest.objects.visible_to(self.caller).select_related(*LIST_RELATED_FIELDS)

    def _search_releases(self, term: str, digest: re.Match[str] | None) -> "QuerySet[Release]":
        condition = Q(version__istartswith=term)
        if digest:
            condition |= Q(content_digest__startswith=f"sha256:{digest[1].lower()}")
        visible = Release.objects.visible_to(self.caller).select_related("project")
        return visible.filter(condition).order_by("-id")

    def _search_versions(
        self, term: str, digest: re.Match[str] | None
    ) -> "QuerySet[ArtifactVersion]":
        condition = Q(artifact__name__istartswith=term) | Q(version__istartswith=term)
        if digest:
            condition |= Q(digest__startswith=f"sha256:{digest[1].lower()}")
            condition |= Q(commit__startswith=digest[1].lower())
        visible = ArtifactVersion.objects.visible_to(self.caller)
        return visible.filter(condition).select_related("artifact__project").order_by("-id")
