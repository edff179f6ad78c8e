"""API for evidence: reports on artifact versions and releases."""

from typing import Any, Final

from django.db.models import QuerySet
from django.http import FileResponse, HttpResponse, HttpResponseNotModified
from django_filters import rest_framework as filters
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.access.visible_project import find_visible_project
from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictDateTimeField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get
from catalog.errors import NotFound
from catalog.models import ArtifactVersion
from catalog.models import TokenScope as Scope
from common.db.compiled_query import compiled_query
from releases.actions.add_evidence import add_evidence
from releases.api.uploads import ReportParser, get_uploaded_files
from releases.evidence.attachments import open_report
from releases.evidence.replacement import MAX_CURRENT_REPORTS, UploadMetadata
from releases.models import Evidence, Release
from releases.models.evidence import MAX_PATH_LENGTH, MAX_REPORT_NAME_LENGTH, EvidenceQuerySet
from report_formats.errors import EvidenceRefused
from report_formats.outcomes import EvidenceOutcome

HASH_LIST_PATTERN = r"^[0-9a-f]{64}(\s+[0-9a-f]{64})*$"


@extend_schema_field({"type": "string", "pattern": HASH_LIST_PATTERN, "example": "0" * 64})
class HashListField(serializers.RegexField):
    """SHA-256 hashes, separated by spaces."""


class FileSerializer(serializers.Serializer[Any]):
    """One of the files of a report."""

    name = serializers.CharField()
    sha256 = serializers.CharField()
    size = serializers.IntegerField(help_text="In bytes.")


class SignatureSerializer(serializers.Serializer[Any]):
    """A verified signature on a report."""

    trust = serializers.CharField(help_text="The name of the project's trusted signer.")
    identity = serializers.CharField(
        help_text="The identity in the certificate. Empty for key-based signatures."
    )
    issuer = serializers.CharField()
    at = serializers.CharField(help_text="The signing time. Empty for key-based signatures.")


class ReplacedReportSerializer(serializers.Serializer[Any]):
    """A report that was replaced by a later one."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    file_name = serializers.CharField()
    outcome = serializers.ChoiceField([str(outcome) for outcome in EvidenceOutcome])
    summary = serializers.CharField()


class EvidenceSerializer(serializers.Serializer[Any]):
    """A report with its hash and the facts that gates evaluate."""

    id = serializers.IntegerField()
    kind = serializers.CharField()
    name = serializers.CharField(
        help_text="The name of the check. Gates use the latest report with each name."
    )
    artifact_version = serializers.IntegerField(source="artifact_version_id", allow_null=True)
    release = serializers.IntegerField(source="release_id", allow_null=True)
    file_name = serializers.CharField()
    path = serializers.CharField(help_text="The path that the client sent for a current report.")
    sha256 = serializers.CharField()
    size = serializers.IntegerField(help_text="In bytes.")
    files = FileSerializer(
        many=True, help_text="The files of a multi-file report, which is stored as a ZIP archive."
    )
    outcome = serializers.ChoiceField([str(outcome) for outcome in EvidenceOutcome])
    summary = serializers.CharField()
    facts = serializers.DictField()
    signed_by = SignatureSerializer(
        source="signatures",
        many=True,
        help_text="Trusted signers, verified at upload. Gates read them as `evidence.signed_by`.",
    )
    parser_version = serializers.CharField()
    valid_until = serializers.DateTimeField(allow_null=True)
    added_by = serializers.CharField(source="added_by.username")
    manual = serializers.BooleanField(
        source="is_manual", help_text="Uploaded by a person, or with an unconfirmed credential."
    )
    monitoring = serializers.BooleanField(
        source="is_monitoring",
        allow_null=True,
        help_text="Monitors a model in production. Gates and comparisons do not read it.",
    )
    added_at = serializers.DateTimeField()
    replaced_by = serializers.IntegerField(
        source="replaced_by_id",
        allow_null=True,
        help_text="The ID of the report that replaced this one, or null if this one is current.",
    )
    replaces = ReplacedReportSerializer(
        many=True, help_text="The earlier reports that this one replaced."
    )


class AddedEvidenceSerializer(EvidenceSerializer):
    """An uploaded report."""

    also = EvidenceSerializer(
        many=True,
        required=False,
        help_text="Present if no kind was specified, and the file has reports of other kinds.",
    )


_CLI_USER_AGENT: Final = "gatehouse-cli"
_FILE_SCHEMA: Final = {"type": "string", "format": "binary"}


@extend_schema_field({"oneOf": [_FILE_SCHEMA, {"type": "array", "items": _FILE_SCHEMA}]})
class FileListField(serializers.ListField):
    """One or more files sent under the same field name."""

    child = serializers.FileField(allow_empty_file=True)


class NewEvidenceSerializer(StrictSerializer):
    """A report to upload: multipart with a ``file``, or JSON with a ``document``."""

    kind = StrictCharField(
        max_length=40,
        required=False,
        allow_blank=True,
        help_text="For example junit, coverage or sarif. Detected automatically if omitted.",
    )
    name = StrictCharField(
        max_length=MAX_REPORT_NAME_LENGTH,
        required=False,
        allow_blank=True,
        help_text=(
            "The job or check, such as unit or unit 2/4. Replaces an earlier report with this "
            "name unless its tool or subject differs. Defaults to the suite or tool name in the "
            "report."
        ),
    )
    file = FileListField(
        required=False,
        help_text="The report. Repeat this part to combine several files into one report.",
    )
    document = serializers.JSONField(required=False)
    valid_until = StrictDateTimeField(required=False, allow_null=True)
    sent_with = HashListField(
        HASH_LIST_PATTERN,
        required=False,
        error_messages={"invalid": "Send SHA-256 hashes in lowercase hex, separated by spaces."},
        help_text="SHA-256 of every file of the same job, separated by spaces. These are never replaced.",
    )
    path = StrictCharField(
        max_length=MAX_PATH_LENGTH,
        required=False,
        allow_blank=True,
        help_text=(
            "The file's path on the client. An unnamed report replaces only one from the same path, "
            "apart from dates, run numbers and temporary directories."
        ),
    )
    paths = serializers.ListField(
        child=StrictCharField(max_length=MAX_PATH_LENGTH),
        required=False,
        help_text="The path of each file, if they are not all in the directory of `path`.",
    )
    run_number = serializers.IntegerField(
        min_value=0,
        max_value=2**53,
        required=False,
        help_text="The number of the CI run, if the paths contain it, as in `build-17/junit.xml`.",
    )
    replaces = serializers.ListField(
        child=serializers.IntegerField(),
        required=False,
        max_length=MAX_CURRENT_REPORTS,
        help_text="IDs of reports of the same kind to replace, regardless of their tool and subject.",
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        """Require exactly one of ``file`` and ``document``."""
        if ("file" in attrs) == ("document" in attrs):
            raise serializers.ValidationError(
                {"file": ["Send either a multipart `file` or a JSON `document`."]}
            )
        return attrs


class EvidenceFilter(filters.FilterSet):
    outcome = filters.ChoiceFilter(choices=[(str(value), str(value)) for value in EvidenceOutcome])

    counts = filters.BooleanFilter(
        field_name="replaced_by",
        lookup_expr="isnull",
        label="True for current reports, false for replaced ones.",
    )

    class Meta:
        model = Evidence
        fields = ["kind", "name", "sha256"]


class EvidenceEndpoint(BaseApiView):
    """Base class for endpoints that list and upload evidence."""

    queryset = Evidence.objects.none()
    filterset_class = EvidenceFilter
    parser_classes = [*BaseApiView.parser_classes, ReportParser]
    required_scope = Scope.ARTIFACTS

    def list_evidence(self, rows: EvidenceQuerySet) -> Response:
        return self.list_response(
            rows.with_replaced().select_related("added_by"), EvidenceSerializer
        )

    def upload_evidence(self, subject: ArtifactVersion | Release) -> Response:
        """Add the report in the request body."""
        fields = self.validate_body(NewEvidenceSerializer)
        first, *others = get_uploaded_files(fields)
        is_cli = self.request.headers.get("User-Agent") == _CLI_USER_AGENT
        upload = UploadMetadata(
            path=fields.get("path", ""),
            paths=fields.get("paths", ()),
            run_number=fields.get("run_number"),
            sent_with=frozenset(fields.get("sent_with", "").split()),
            from_old_client=is_cli and "sent_with" not in fields,
            replaces=fields.get("replaces", ()),
        )
        try:
            evidence = add_evidence(
                subject,
                kind=fields.get("kind", ""),
                stream=first.stream,
                file_name=first.name,
                others=others,
                name=fields.get("name", ""),
                valid_until=fields.get("valid_until"),
                upload=upload,
                by=self.caller,
            )
        except EvidenceRefused as error:
            if "document" in fields and "file" in error.fields:
                error.fields["document"] = error.fields.pop(
                    "file"
                )  # report the error on the field that the client sent
            raise
        [added] = _load_report(evidence.pk)
        added.also = [row for other in evidence.also for row in _load_report(other.pk)]
        serializer = AddedEvidenceSerializer if added.also else EvidenceSerializer
        return Response(serializer(added).data, status=201)


class VersionEvidenceView(EvidenceEndpoint):
    """``artifact-versions/{id}/evidence/``."""

    @api_operation(
        "evidence",
        "List an artifact version's evidence",
        name="artifact_version_evidence_list",
        response=EvidenceSerializer(many=True),
    )
    def get(self, request: Request, pk: int) -> Response:
        """Sorted newest first.

        Gates evaluate the latest report of each name, combining all names of a kind.
        """
        return self.list_evidence(Evidence.objects.about_content([self._get_version(pk).pk]))

    @api_operation(
        "evidence",
        "Upload evidence for an artifact version",
        name="artifact_version_evidence_add",
        body=NewEvidenceSerializer,
        response=AddedEvidenceSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``add_evidence`` in the project. Open change requests are re-evaluated automatically."""
        return self.upload_evidence(self._get_version(pk))

    def _get_version(self, pk: int) -> ArtifactVersion:
        for version in _load_version(pk):
            if find_visible_project(version.artifact.project.slug, caller=self.caller):
                return version
        raise NotFound(f"There is no artifact version {pk} that you have access to.")


@compiled_query("artifact", "artifact__project")
def _load_version(pk: int) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(pk=pk)


@compiled_query("added_by")
def _load_report(pk: int) -> EvidenceQuerySet:
    return Evidence.objects.with_replaced().filter(pk=pk)


class ReleaseEvidenceView(EvidenceEndpoint):
    """``releases/{id}/evidence/``."""

    @api_operation(
        "evidence",
        "List a release's evidence",
        name="release_evidence_list",
        response=EvidenceSerializer(many=True),
    )
    def get(self, request: Request, pk: int) -> Response:
        """Sorted newest first.

        Gates evaluate the latest report of each name, combining all names of a kind.
        """
        return self.list_evidence(Evidence.objects.filter(release=self._get_release(pk)))

    @api_operation(
        "evidence",
        "Upload evidence for a release",
        name="release_evidence_add",
        body=NewEvidenceSerializer,
        response=AddedEvidenceSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``add_evidence`` in the project. Open change requests are re-evaluated automatically."""
        return self.upload_evidence(self._get_release(pk))

    def _get_release(self, pk: int) -> Release:
        visible = Release.objects.visible_to(self.caller).select_related("project")
        return get_or_not_found(visible.filter(pk=pk), f"no release {pk}")


class EvidenceViewSet(BaseViewSet):
    """One uploaded report."""

    tag = "evidence"
    serializer_class = EvidenceSerializer

    @Get("Get a report")
    def read(self, request: Request, pk: int) -> Response:
        """Returns the report's metadata and parsed facts."""
        visible = (
            Evidence.objects.visible_to(self.caller).with_replaced().select_related("added_by")
        )
        return Response(
            EvidenceSerializer(get_or_not_found(visible.filter(pk=pk), f"no evidence {pk}")).data
        )

    @Get("Download a report", response=OpenApiTypes.BINARY, media_type="application/octet-stream")
    def download(self, request: Request, pk: int) -> HttpResponse | FileResponse:
        """Returns the original upload. The ETag is its SHA-256 hash."""
        visible = Evidence.objects.visible_to(self.caller)
        evidence = get_or_not_found(visible.filter(pk=pk), f"no evidence {pk}")
        etag = f'"{evidence.sha256}"'
        if etag in request.headers.get("If-None-Match", ""):
            return HttpResponseNotModified(headers={"ETag": etag})
        # Always send an untyped attachment, so that browsers never run an upload as a page of this
        # site.
        return FileResponse(
            open_report(evidence),
            as_attachment=True,
            filename=evidence.file_name or f"{evidence.kind}-{evidence.pk}",
            content_type="application/octet-stream",
            headers={"ETag": etag, "X-Content-Type-Options": "nosniff"},
        )
