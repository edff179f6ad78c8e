"""Pages that list, show and create releases."""

from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Count, Max, OuterRef, Q, QuerySet
from django.db.models.functions import JSONObject
from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import ArtifactVersion, Project
from catalog.permissions import Permission
from catalog.views.page import FormPage
from catalog.views.pagination import paginate
from catalog.views.projects import Breadcrumbs, ProjectPage
from releases.actions.create_release import create_release
from releases.changes.list_rows import (
    LIST_RELATED_FIELDS,
    build_request_row,
    get_avatar_kind,
    summarize_blockers,
)
from releases.contents.bundles import describe_bundle
from releases.evidence.display import build_evidence_context, list_earlier_failures
from releases.forms.changes import EvidenceForm, MixedReportsForm, NewReleaseForm
from releases.models import ChangeRequest, Release
from releases.quarantine.lookup import (
    find_release_quarantines,
    get_active_quarantines,
    is_quarantined_expression,
)
from releases.state_history.reader import select_latest_requests

PAGE_SIZE = 25
MAX_VERSIONS = 100
MAX_REQUESTS = 20

_DEPLOYED_TO = JSONObject(
    not_applied="not_applied", name="environment__name", report_only="report_only"
)


class ReleasesPage(ProjectPage):
    """``/projects/<slug>/releases/``."""

    template_name = "releases/releases.html"
    tab = "releases:releases"

    def get_context(self) -> dict[str, Any]:
        """List the releases, newest first, with the environments where each is deployed."""
        page = paginate(
            self.project.releases.select_related("sealed_by").annotate(
                count=Count("items"), barred=is_quarantined_expression()
            ),
            self.request,
            descending=True,
            size=PAGE_SIZE,
        )
        environments = get_environments_by_release(self.project.pk)
        rows = [
            {
                "release": release,
                "sealed_by": release.sealed_by.display_name,
                "kind": get_avatar_kind(release.sealed_by),
                "runs_in": environments.get(release.pk, []),
            }
            for release in page.rows
        ]
        return {
            **super().get_context(),
            "shown": page,
            "rows": rows,
            "may_seal": self.permissions.has(Permission.CREATE_RELEASE),
        }


def get_environments_by_release(project_id: int) -> dict[int, list[dict[str, Any]]]:
    """Map release IDs to the environments where they are the latest deployment, in one query."""
    running = ChangeRequest.objects.filter(pk__in=select_latest_requests([project_id])).order_by(
        "environment_id"
    )
    environments: dict[int, list[dict[str, Any]]] = {}
    for release_id, place in running.values_list("release_id", _DEPLOYED_TO):
        environments.setdefault(release_id, []).append(place)
    return environments


def deployed_environments_subquery(project: Project) -> ArraySubquery:
    """Return a release annotation that lists the environments where it is the latest deployment."""
    newest = select_latest_requests([project.pk])
    running = ChangeRequest.objects.filter(
        Q(release=OuterRef("pk")) | Q(release__base=OuterRef("pk")), pk__in=newest
    )
    return ArraySubquery(running.order_by("environment__position").values(place=_DEPLOYED_TO))


class ReleasePage(ProjectPage):
    """``/projects/<slug>/releases/<version>/``."""

    template_name = "releases/release.html"
    tab = "releases:releases"

    @cached_property
    def release(self) -> Release:
        releases = self.project.releases.select_related("sealed_by").annotate(
            runs_in=deployed_environments_subquery(self.project)
        )
        release = get_object_or_404(releases, version=self.kwargs["version"])
        release.project = self.project
        return release

    @property
    def crumbs(self) -> Breadcrumbs:
        releases = reverse("releases:releases", args=[self.project.slug])
        return [*super().crumbs, ("Releases", releases)]

    def get_context(self) -> dict[str, Any]:
        """Show the release's contents, environments and change requests."""
        release = self.release
        completed = Release.objects.filter(Q(pk=release.pk) | Q(base=release))
        own = ChangeRequest.objects.filter(release__in=completed)
        requests = own.select_related(*LIST_RELATED_FIELDS).order_by("-number")[:MAX_REQUESTS]
        versions = [item.artifact_version for item in _get_items(release)]
        quarantines = get_active_quarantines(find_release_quarantines(release, versions))
        return {
            **super().get_context(),
            "release": release,
            "sealed_by_kind": get_avatar_kind(release.sealed_by),
            "items": versions,
            "bundle": describe_bundle(versions),
            "runs_in": release.runs_in,  # type: ignore[attr-defined]  # annotated
            "requests": [
                build_request_row(request, ask=summarize_blockers(request), with_risk=False)
                for request in requests
            ],
            "earlier_failures": list_earlier_failures(release),
            **build_evidence_context(release.evidence.all()),
            "barred": quarantines,
            "may_bar": not quarantines and self.permissions.has(Permission.ADD_QUARANTINE),
            "may_submit": not quarantines
            and self.permissions.has_in_any_environment(Permission.SUBMIT_CHANGE),
            "may_add_evidence": self.permissions.has(Permission.ADD_EVIDENCE),
            "evidence_form": EvidenceForm(),
            "mixed_form": MixedReportsForm(),
        }


def _get_items(release: Release) -> QuerySet[Any]:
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
        newest = project_versions.order_by("-id").values("pk")[:MAX_VERSIONS]
        latest_per_artifact = (
            project_versions.order_by().values("artifact").annotate(last=Max("pk")).values("last")
        )
        versions = project_versions.filter(
            Q(pk__in=newest) | Q(pk__in=latest_per_artifact) | Q(pk__in=ids)
        )
        return list(versions.select_related("artifact").order_by("artifact__name", "-id"))

    def get_form(self, data: Any = None) -> NewReleaseForm:
        selected = self.request.GET.getlist("versions")
        return NewReleaseForm(data, versions=self.versions, initial={"artifact_versions": selected})

    def get_context(self) -> dict[str, Any]:
        """Show the form, or the prerequisites that are missing."""
        self.require_permission(Permission.CREATE_RELEASE)
        return {
            **super().get_context(),
            "versions": self.versions,
            "cancel_url": reverse("releases:releases", args=[self.project.slug]),
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the release and redirect to it."""
        release = create_release(self.project, **fields, by=self.caller)
        return redirect("releases:release", self.project.slug, release.version)
