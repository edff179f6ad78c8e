"""Pages for artifact versions and their evidence."""

from typing import Any, BinaryIO, cast

from django.core.files.uploadedfile import UploadedFile
from django.db.models import Count, Exists, OuterRef, Q
from django.http import FileResponse, HttpRequest, HttpResponse
from django.http.response import HttpResponseBase
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.project_permissions import get_project_permissions
from catalog.actions.add_authors import add_authors
from catalog.artifacts.registries import get_registries, locate_image
from catalog.models import ArtifactVersion, Bar, ImageCheck
from catalog.permissions import Permission
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from catalog.views.projects import ProjectPage
from models_registry.models.proof import MODEL_KINDS, get_digest_proof
from releases.actions.add_evidence import add_evidence
from releases.actions.add_mixed_reports import add_mixed_reports
from releases.changes.list_rows import get_avatar_kind
from releases.contents.definitions import display_definition
from releases.evidence.attachments import open_report
from releases.evidence.display import (
    build_evidence_context,
    describe_replaced,
    get_kind_title,
    list_earlier_failures,
)
from releases.evidence.multi_file import ReportFile
from releases.evidence.recording import find_requests_affected_by_evidence
from releases.forms.changes import (
    ArtifactFilter,
    EvidenceForm,
    MissingAuthorsForm,
    MixedReportsForm,
)
from releases.model_review.cards.section import get_card_summary
from releases.model_review.comparison.pages import compare_in_environment, is_comparable
from releases.models import ChangeRequest, Evidence, Release
from releases.quarantine.lookup import find_version_quarantines
from releases.views.author_statements import get_stated_authors, list_statements
from releases.views.releases import ReleasePage, deployed_environments_subquery

PAGE_SIZE = 25
MAX_RELEASES = 20


class ArtifactsPage(ProjectPage):
    """``/projects/<slug>/artifacts/``."""

    template_name = "releases/artifacts.html"
    tab = "releases:artifacts"

    def get_context(self) -> dict[str, Any]:
        filter_form = ArtifactFilter(self.request.GET or None)
        versions = ArtifactVersion.objects.filter(artifact__project=self.project)
        if filter_form.is_bound and filter_form.is_valid() and filter_form.cleaned_data["q"]:
            prefix = filter_form.cleaned_data["q"]
            versions = versions.filter(
                Q(artifact__name__istartswith=prefix)
                | Q(artifact__registry_name__istartswith=prefix)
            )
        annotated = versions.select_related("artifact", "registered_by").annotate(
            reports=Count("evidence", distinct=True),
            barred=Exists(Bar.objects.active().for_digests([OuterRef("digest")], self.project.pk)),
        )
        return {
            **super().get_context(),
            "shown": paginate(annotated, self.request, descending=True, size=PAGE_SIZE),
            "filter": filter_form,
            "may_seal": self.permissions.has(Permission.CREATE_RELEASE),
        }


class ArtifactVersionPage(Page):
    """``/artifact-versions/<id>/``."""

    template_name = "releases/artifact_version.html"

    @cached_property
    def version(self) -> ArtifactVersion:
        """The artifact version in the URL. Raises 404 if the user cannot view it."""
        visible = ArtifactVersion.objects.visible_to(self.caller)
        return get_object_or_404(
            visible.select_related("artifact__project", "registered_by"), pk=self.kwargs["pk"]
        )

    def get_context(self) -> dict[str, Any]:
        """Show the version with its evidence and releases."""
        version, quarantines = self.version, find_version_quarantines(self.version)
        project = version.artifact.project
        permissions = get_project_permissions(project, self.caller)
        releases = version.releases.annotate(
            runs_in=deployed_environments_subquery(project)
        ).order_by("-id")
        artifacts = reverse("releases:artifacts", args=[project.slug])
        environment_name = self.request.GET.get("against", "")
        is_in_registry = locate_image(version, get_registries(project.pk)) is not None
        return {
            "version": version,
            "digest_proof": get_digest_proof(version)
            if version.artifact.kind in MODEL_KINDS
            else None,
            "is_in_registry": is_in_registry,
            "image_check": is_in_registry and ImageCheck.objects.filter(version=version).first(),
            "barred": quarantines,
            "may_bar": not quarantines and permissions.has(Permission.ADD_QUARANTINE),
            "against": compare_in_environment(version, environment_name)
            if is_comparable(version)
            else None,
            "definition": display_definition(version),
            "model_card": get_card_summary(version, self.caller),
            "artifact": version.artifact,
            "project": project,
            "registered_by_kind": get_avatar_kind(version.registered_by),
            "earlier_failures": list_earlier_failures(version),
            **build_evidence_context(Evidence.objects.about_content([version.pk])),
            "releases": releases[:MAX_RELEASES],
            "may_add_evidence": permissions.has(Permission.ADD_EVIDENCE),
            "may_seal": permissions.has(Permission.CREATE_RELEASE),
            "may_name_authors": permissions.has(Permission.REGISTER_ARTIFACT),
            "statements": list_statements(version, self.caller),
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

    def perform_action(self, fields: dict[str, Any]) -> str:
        add_authors(self.version, **fields, by=self.caller)
        return f"Authors added to {self.version}. Neither you nor its authors can approve this version."

    def get_success_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])


class ConfirmAuthor(PageAction, ArtifactVersionPage):
    """``/artifact-versions/<id>/authors/confirm/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        authors = get_stated_authors(self.version, self.request.POST.get("position", ""))
        add_authors(self.version, authors=authors, by=self.caller)
        return "Author confirmed."

    def get_success_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])


class _AddEvidence(PageAction):
    """Upload a report manually. Service accounts use the API instead."""

    form_name = "evidence_form"

    def get_form(self, data: Any = None) -> EvidenceForm:
        return EvidenceForm(data, self.request.FILES if data is not None else None)

    def get_subject(self) -> ArtifactVersion | Release:
        raise NotImplementedError

    def perform_action(self, fields: dict[str, Any]) -> str:
        uploads: list[UploadedFile[Any]] = fields["file"]
        first, *others = [
            ReportFile(cast("BinaryIO", upload.file), upload.name or "") for upload in uploads
        ]
        evidence = add_evidence(
            self.get_subject(),
            kind=fields["kind"],
            stream=first.stream,
            file_name=first.name,
            others=others,
            name=fields["name"],
            valid_until=fields["valid_until"],
            by=self.caller,
        )
        return " ".join(
            f"{get_kind_title(report.kind)}: {report.summary} {describe_replaced(report)}".strip()
            for report in (evidence, *evidence.also)
        )


class _AddMixedReports(PageAction):
    """Upload a folder of reports manually and show the kind detected for each file."""

    form_name = "mixed_form"

    def get_form(self, data: Any = None) -> MixedReportsForm:
        return MixedReportsForm(data, self.request.FILES if data is not None else None)

    def get_subject(self) -> ArtifactVersion | Release:
        """Return the artifact version or release to attach evidence to."""
        raise NotImplementedError

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Add the readable reports and show the result for each file."""
        uploads: list[UploadedFile[Any]] = fields["reports"]
        files = [ReportFile(cast("BinaryIO", upload.file), upload.name or "") for upload in uploads]
        subject = self.get_subject()
        results = add_mixed_reports(subject, files, by=self.caller)
        return self.render_page(
            taken=[
                {
                    "names": result.names,
                    "kind": get_kind_title(result.evidence.kind) if result.evidence else "",
                    "evidence": result.evidence,
                    "replaced": describe_replaced(result.evidence) if result.evidence else "",
                    "why_not": result.why_not,
                }
                for result in results
            ],
            checked_again=ChangeRequest.objects.open()
            .filter(find_requests_affected_by_evidence(subject))
            .select_related("environment")
            .order_by("number")
            if any(result.evidence for result in results)
            else (),
        )


class AddMixedReportsToVersion(_AddMixedReports, ArtifactVersionPage):
    """``/artifact-versions/<id>/reports/``."""

    def get_subject(self) -> ArtifactVersion:
        return self.version

    def get_success_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])


class AddMixedReportsToRelease(_AddMixedReports, ReleasePage):
    """``/projects/<slug>/releases/<version>/reports/``."""

    def get_subject(self) -> Release:
        return self.release

    def get_success_url(self) -> str:
        return reverse("releases:release", args=[self.project.slug, self.release.version])


class AddEvidenceToVersion(_AddEvidence, ArtifactVersionPage):
    """``/artifact-versions/<id>/evidence/``."""

    def get_subject(self) -> ArtifactVersion:
        return self.version

    def get_success_url(self) -> str:
        return reverse("releases:artifact-version", args=[self.version.pk])


class AddEvidenceToRelease(_AddEvidence, ReleasePage):
    """``/projects/<slug>/releases/<version>/evidence/``."""

    def get_subject(self) -> Release:
        return self.release

    def get_success_url(self) -> str:
        return reverse("releases:release", args=[self.project.slug, self.release.version])


class DownloadEvidence(Page):
    """``/evidence/<id>/raw/``: download the original report. It is never displayed inline."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        evidence = get_object_or_404(Evidence.objects.visible_to(self.caller), pk=self.kwargs["pk"])
        name = evidence.file_name or f"{evidence.kind}-{evidence.pk}"
        response: HttpResponseBase = FileResponse(
            open_report(evidence),
            as_attachment=True,
            filename=name,
            content_type="application/octet-stream",
        )
        response.headers["X-Content-SHA256"] = evidence.sha256
        return cast("HttpResponse", response)
