"""Search by change request number, release, artifact, project, commit or digest."""

import re
from typing import Any, Final

from django.db.models import Q, QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.models import ArtifactVersion, Project
from catalog.views.page import Page
from deployments.lineage.states import address_of_data, is_digest
from releases.models import ChangeRequest, Release
from releases.rows import SHOWN_WITH, row_of

LONGEST: Final = 200
MOST: Final = 20
_NUMBER: Final = re.compile(r"(?:cr-?)?(\d{1,18})", re.IGNORECASE)
_DIGEST: Final = re.compile(r"(?:sha256:)?([0-9a-f]{7,64})", re.IGNORECASE)


class SearchPage(Page):
    """``/search/?q=``."""

    template_name = "portal/search.html"

    @property
    def words(self) -> str:
        """The search term, truncated and without NUL characters."""
        return self.request.GET.get("q", "").replace("\x00", "").strip()[:LONGEST]

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the change request if the term is a label such as CR-12."""
        number = _NUMBER.fullmatch(self.words)
        if number and not self.words.isdigit():
            change_request = self._requests().filter(number=int(number[1])).first()
            if change_request is not None:
                return redirect("portal:change-request", change_request.number)
        return super().get(request, **kwargs)

    def context(self) -> dict[str, Any]:
        """Return up to 20 results of each type."""
        term = self.words
        if not term:
            return {"words": ""}
        digest = _DIGEST.fullmatch(term)
        number = _NUMBER.fullmatch(term)
        requests = self._requests().filter(number=int(number[1])) if number else None
        results = {
            "requests": [row_of(request) for request in requests[:MOST]]
            if requests is not None
            else [],
            "releases": list(self._releases(term, digest)[:MOST]),
            "versions": list(self._versions(term, digest)[:MOST]),
            "projects": list(
                Project.objects.visible_to(self.caller).filter(
                    Q(slug__istartswith=term) | Q(name__istartswith=term)
                )[:MOST]
            ),
        }
        data_url = address_of_data(term) if is_digest(term) else ""
        return {"words": term, "found_any": any(results.values()), "data_url": data_url, **results}

    def _requests(self) -> "QuerySet[ChangeRequest]":
        return ChangeRequest.objects.visible_to(self.caller).select_related(*SHOWN_WITH)

    def _releases(self, term: str, digest: re.Match[str] | None) -> "QuerySet[Release]":
        condition = Q(version__istartswith=term)
        if digest:
            condition |= Q(content_digest__startswith=f"sha256:{digest[1].lower()}")
        visible = Release.objects.visible_to(self.caller).select_related("project")
        return visible.filter(condition).order_by("-id")

    def _versions(self, term: str, digest: re.Match[str] | None) -> "QuerySet[ArtifactVersion]":
        condition = Q(artifact__name__istartswith=term) | Q(version__istartswith=term)
        if digest:
            condition |= Q(digest__startswith=f"sha256:{digest[1].lower()}")
            condition |= Q(commit__startswith=digest[1].lower())
        visible = ArtifactVersion.objects.visible_to(self.caller)
        return visible.filter(condition).select_related("artifact__project").order_by("-id")
