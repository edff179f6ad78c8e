"""Pages that list, show and create releases."""

from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Count, Max, OuterRef, Q, QuerySet
from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import ArtifactVersion, Project
from catalog.permissions import Permission
from catalog.views.page import FormPage
from catalog.views.paging import slice_of
from catalog.views.projects import Crumbs, ProjectPage
from releases.actions.seal_release import seal_release
from releases.bars import bars_on, is_barred, standing
from releases.bundles import bundle_words
from releases.forms.changes import EvidenceForm, MixedReportsForm, NewReleaseForm
from releases.models import ChangeRequest, Release
from releases.reports import reports_about
from releases.rows import SHOWN_WITH, held_up_by, kind_of, row_of

PAGE_SIZE = 25
MOST_VERSIONS = 100
MOST_REQUESTS = 20


class ReleasesPage(ProjectPage):
    """``/projects/<slug>/releases/``."""

    template_name = "releases/releases.html"
    tab = "releases:releases"

    def context(self) -> dict[str, Any]:
        """List the releases, newest first, with the environments where each is deployed."""
        page = slice_of(
            self.project.releases.select_related("sealed_by").annotate(
                count=Count("items"), barred=is_barred()
            ),
            self.request,
            descending=True,
            size=PAGE_SIZE,
        )
        environments = where_they_run(self.project.pk)
        rows = [
            {
                "release": release,
                "sealed_by": release.sealed_by.display_name,
                "kind": kind_of(release.sealed_by),
                "runs_in": environments.get(release.pk, []),
            }
            for release in page.rows
        ]
        return {
            **super().context(),
            "shown": page,
            "rows": rows,
            "may_seal": self.permissions.may(Permission.SEAL_RELEASE),
        }


def where_they_run(project_id: int) -> dict[int, list[str]]:
    """Map release IDs to the environments where they are the latest deployment, in one query."""
    running = ChangeRequest.objects.running().filter(environment__project_id=project_id)
    environments: dict[int, list[str]] = {}
    for release_id, name in running.values_list("release_id", "environment__name"):
        environments.setdefault(release_id, []).append(name)
    return environments


def names_where_it_runs(project: Project) -> ArraySubquery:
    """Return a release annotation that lists the environments where it is the latest deployment."""
    newest = ChangeRequest.objects.running().filter(environment__project=project)
    running = ChangeRequest.objects.filter(pk__in=newest.values("pk"), release=OuterRef("pk"))
    return ArraySubquery(running.order_by("environment__position").values("environment__name"))


class ReleasePage(ProjectPage):
    """``/projects/<slug>/releases/<version>/``."""

    template_name = "releases/release.html"
    tab = "releases:releases"

    @cached_property
    def release(self) -> Release:
        releases = self.project.releases.select_related("sealed_by").annotate(
            runs_in=names_where_it_runs(self.project)
        )
        release = get_object_or_404(releases, version=self.kwargs["version"])
        release.project = self.project
        return release

    @property
    def crumbs(self) -> Crumbs:
        releases = reverse("releases:releases", args=[self.project.slug])
        return [*super().crumbs, ("Releases", releases)]

    def context(self) -> dict[str, Any]:
        """Show the release's contents, environments and change requests."""
        release = self.release
        requests = release.change_requests.select_related(*SHOWN_WITH).order_by("-number")[
            :MOST_REQUESTS
        ]
        versions = [item.artifact_version for item in _items(release)]
        quarantines = standing(bars_on(release, versions))
        return {
            **super().context(),
            "release": release,
            "sealed_by_kind": kind_of(release.sealed_by),
            "items": versions,
            "bundle": bundle_words(versions),
            "runs_in": release.runs_in,  # type: ignore[attr-defined]  # annotated
            "requests": [
                row_of(request, ask=held_up_by(request), with_risk=False) for request in requests
            ],
            **reports_about(release.evidence.all()),
            "barred": quarantines,
            "may_bar": not quarantines and self.permissions.may(Permission.BAR_CONTENT),
            "may_submit": not quarantines and self.permissions.anywhere(Permission.SUBMIT_CHANGE),
            "may_add_evidence": self.permissions.may(Permission.ADD_EVIDENCE),
            "evidence_form": EvidenceForm(),
            "mixed_form": MixedReportsForm(),
        }


def _items(release: Release) -> "QuerySet[Any]":
    return release.items.select_related("artifact_version__artifact").order_by(
        "artifact_version__artifact__name"
    )


class NewRelease(FormPage, ProjectPage):
    """``/projects/<slug>/new-release/``. ``?versions=ID`` preselects artifact versions."""

    template_name = "releases/release_form.html"

    @cached_property
    def versions(self) -> list[ArtifactVersion]:
        """The most recent versions, the latest of each artifact, and any named in the request."""
        requested = self.request.GET.getlist("versions") + self.request.POST.getlist(
            "artifact_versions"
        )
        ids = [
            int(pk) for pk in requested if pk.isascii() and pk.isdigit() and len(pk) < len("9" * 19)
        ]
        project_versions = ArtifactVersion.objects.filter(artifact__project=self.project)
        newest = project_versions.order_by("-id").values("pk")[:MOST_VERSIONS]
        latest_per_artifact = (
            project_versions.order_by().values("artifact").annotate(last=Max("pk")).values("last")
        )
        versions = project_versions.filter(
            Q(pk__in=newest) | Q(pk__in=latest_per_artifact) | Q(pk__in=ids)
        )
        return list(versions.select_related("artifact").order_by("artifact__name", "-id"))

    def form(self, data: Any = None) -> NewReleaseForm:
        selected = self.request.GET.getlist("versions")
        return NewReleaseForm(data, versions=self.versions, initial={"artifact_versions": selected})

    def context(self) -> dict[str, Any]:
        """Show the form, or the prerequisites that are missing."""
        self.require(Permission.SEAL_RELEASE)
        return {
            **super().context(),
            "versions": self.versions,
            "cancel_url": reverse("releases:releases", args=[self.project.slug]),
        }

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the release and redirect to it."""
        release = seal_release(self.project, **fields, by=self.caller)
        return redirect("releases:release", self.project.slug, release.version)
