"""Artifact versions and the evidence about them."""

from typing import Any, BinaryIO, cast

from django.core.files.uploadedfile import UploadedFile
from django.db.models import Count, Exists, OuterRef
from django.http import FileResponse, HttpRequest, HttpResponse
from django.http.response import HttpResponseBase
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.actions.add_authors import add_authors
from catalog.models import ArtifactVersion, Bar
from catalog.permissions import Permission
from catalog.project_permissions import permissions_in
from catalog.views.page import Page, PageAction
from catalog.views.paging import slice_of
from catalog.views.projects import ProjectPage
from releases.actions.add_evidence import add_evidence
from releases.actions.add_mixed_reports import add_mixed_reports
from releases.attachments import open_report
from releases.bars import bars_on_version
from releases.cards.section import summary_of
from releases.comparing.pages import compared_in, is_compared
from releases.entering import concerned
from releases.forms.changes import (
    ArtifactFilter,
    EvidenceForm,
    MissingAuthorsForm,
    MixedReportsForm,
)
from releases.models import ChangeRequest, Evidence, Release
from releases.reports import describe_replaced, name_of, reports_about
from releases.rows import kind_of
from releases.several_files import SentFile
from releases.views.releases import ReleasePage, names_where_it_runs

PAGE_SIZE = 25
MOST_RELEASES = 20


class ArtifactsPage(ProjectPage):
    """``/projects/<slug>/artifacts/``."""

    template_name = "releases/artifacts.html"
    tab = "releases:artifacts"

    def context(self) -> dict[str, Any]:
        """List the versions, newest first."""
        asked = ArtifactFilter(self.request.GET or None)
        versions = ArtifactVersion.objects.filter(artifact__project=self.project)
        if asked.is_bound and asked.is_valid() and asked.cleaned_data["q"]:
            versions = versions.filter(artifact__name__istartswith=asked.cleaned_data["q"])
        listed = versions.select_related("artifact", "registered_by").annotate(
            reports=Count("evidence", distinct=True),
            barred=Exists(
                Bar.objects.standing().on([OuterRef("digest")], self.project.pk)  # type: ignore[list-item]  # a reference
            ),
        )
        return {
            **super().context(),
            "shown": slice_of(listed, self.request, descending=True, size=PAGE_SIZE),
            "filter": asked,
            "may_seal": self.permissions.may(Permission.SEAL_RELEASE),
        }


class ArtifactVersionPage(Page):
    """``/artifact-versions/<id>/``."""

    template_name = "releases/artifact_version.html"

    @cached_property
    def version(self) -> ArtifactVersion:
        """The version of the address; 404 for one that may not be seen."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        return get_object_or_404(
            visible.select_related("artifact__project", "registered_by"), pk=self.kwargs["pk"]
        )

    def context(self) -> dict[str, Any]:
        """Show what it is, what is known about it, and where it went."""
        version, barred = self.version, bars_on_version(self.version)
        project = version.artifact.project
        permissions = permissions_in(project, self.caller)
        releases = version.releases.annotate(runs_in=names_where_it_runs(project)).order_by("-id")
        artifacts = reverse("releases:artifacts", args=[project.slug])
        asked = self.request.GET.get("against", "")
        return {
            "version": version,
            "barred": barred,
            "may_bar": not barred and permissions.may(Permission.BAR_CONTENT),
            "against": compared_in(version, asked) if is_compared(version) else None,
            "model_card": summary_of(version, self.caller),
            "artifact": version.artifact,
            "project": project,
            "registered_by_kind": kind_of(version.registered_by),
            **reports_about(Evidence.objects.about_content([version.pk])),
            "releases": releases[:MOST_RELEASES],
            "may_add_evidence": permissions.may(Permission.ADD_EVIDENCE),
            "may_seal": permissions.may(Permission.SEAL_RELEASE),
            "may_name_authors": permissions.may(Permission.REGISTER_ARTIFACT),
            "authors_form": MissingAuthorsForm(),
            "evidence_form": EvidenceForm(),
            "mixed_form": MixedReportsForm(),
            "crumbs": [
                ("Projects", reverse("catalog:projects")),
                (project.name, reverse("portal:project", args=[project.slug])),
                ("Artifacts", artifacts),
            ],
        }


class AddAuthors(PageAction, ArtifactVersionPage):
    """``/artifact-versions/<id>/authors/``."""

    form_class = MissingAuthorsForm
    form_name = "authors_form"

    def act(self, fields: dict[str, Any]) -> str:
        """Put them on the list."""
        add_authors(self.version, **fields, by=self.caller)
        return f"{self.version} names them now. Whoever wrote it may not sign for it, nor may you."

    def back(self) -> str:
        """Return to the version's page."""
        return reverse("releases:artifact-version", args=[self.version.pk])


class _AddEvidence(PageAction):
    """A report arrives by hand; machines send theirs through the API."""

    form_name = "evidence_form"

    def form(self, data: Any = None) -> EvidenceForm:
        """Return the form with the file that was sent."""
        return EvidenceForm(data, self.request.FILES if data is not None else None)

    def about(self) -> ArtifactVersion | Release:
        """Return what the report is about."""
        raise NotImplementedError

    def act(self, fields: dict[str, Any]) -> str:
        """Keep it."""
        uploads: list[UploadedFile[Any]] = fields["file"]
        first, *others = [
            SentFile(cast("BinaryIO", each.file), each.name or "") for each in uploads
        ]
        evidence = add_evidence(
            self.about(),
            kind=fields["kind"],
            stream=first.stream,
            file_name=first.name,
            others=others,
            name=fields["name"],
            valid_until=fields["valid_until"],
            by=self.caller,
        )
        return f"{name_of(evidence.kind)}: {evidence.summary} {describe_replaced(evidence)}".strip()


class _AddMixedReports(PageAction):
    """A folder arrives by hand: whoever sent it sees what each file was taken for."""

    form_name = "mixed_form"

    def form(self, data: Any = None) -> MixedReportsForm:
        """Return the form with the files that were sent."""
        return MixedReportsForm(data, self.request.FILES if data is not None else None)

    def about(self) -> ArtifactVersion | Release:
        """Return what the reports are about."""
        raise NotImplementedError

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Add what can be read, and show what became of each."""
        uploads: list[UploadedFile[Any]] = fields["reports"]
        files = [SentFile(cast("BinaryIO", each.file), each.name or "") for each in uploads]
        about = self.about()
        taken = add_mixed_reports(about, files, by=self.caller)
        return self.show(
            taken=[
                {
                    "names": each.names,
                    "kind": name_of(each.evidence.kind) if each.evidence else "",
                    "evidence": each.evidence,
                    "replaced": describe_replaced(each.evidence) if each.evidence else "",
                    "why_not": each.why_not,
                }
                for each in taken
            ],
            checked_again=ChangeRequest.objects.open()
            .filter(concerned(about))
            .select_related("environment")
            .order_by("number")
            if any(each.evidence for each in taken)
            else (),
        )


class AddMixedReportsToVersion(_AddMixedReports, ArtifactVersionPage):
    """``/artifact-versions/<id>/reports/``."""

    def about(self) -> ArtifactVersion:
        """Return the version."""
        return self.version

    def back(self) -> str:
        """Return to the version's page."""
        return reverse("releases:artifact-version", args=[self.version.pk])


class AddMixedReportsToRelease(_AddMixedReports, ReleasePage):
    """``/projects/<slug>/releases/<version>/reports/``."""

    def about(self) -> Release:
        """Return the release."""
        return self.release

    def back(self) -> str:
        """Return to the release's page."""
        return reverse("releases:release", args=[self.project.slug, self.release.version])


class AddEvidenceToVersion(_AddEvidence, ArtifactVersionPage):
    """``/artifact-versions/<id>/evidence/``."""

    def about(self) -> ArtifactVersion:
        """Return the version."""
        return self.version

    def back(self) -> str:
        """Return to the version's page."""
        return reverse("releases:artifact-version", args=[self.version.pk])


class AddEvidenceToRelease(_AddEvidence, ReleasePage):
    """``/projects/<slug>/releases/<version>/evidence/``."""

    def about(self) -> Release:
        """Return the release."""
        return self.release

    def back(self) -> str:
        """Return to the release's page."""
        return reverse("releases:release", args=[self.project.slug, self.release.version])


class RawEvidence(Page):
    """``/evidence/<id>/raw/``: the bytes as they came, to be saved and never to be shown."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Send the bytes."""
        evidence = get_object_or_404(Evidence.objects.visible_to(self.caller), pk=self.kwargs["pk"])
        name = evidence.file_name or f"{evidence.kind}-{evidence.pk}"
        sent: HttpResponseBase = FileResponse(
            open_report(evidence),
            as_attachment=True,
            filename=name,
            content_type="application/octet-stream",
        )
        sent.headers["X-Content-SHA256"] = evidence.sha256
        return cast("HttpResponse", sent)
