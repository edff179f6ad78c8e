"""Evidence: reports about artifact versions and releases."""

from typing import Any, Final

from django.http import FileResponse, HttpResponse, HttpResponseNotModified
from django_filters import rest_framework as filters
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema, extend_schema_field
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import Moment, StrictSerializer, Text
from catalog.models import ArtifactVersion
from catalog.models import TokenScope as Scope
from releases.actions.add_evidence import add_evidence
from releases.api.uploads import ReportParser, files_of
from releases.attachments import open_report
from releases.errors import EvidenceRefused
from releases.models import Evidence, Release
from releases.models.evidence import LONGEST_NAME, MAX_PATH_LENGTH, EvidenceQuerySet
from releases.outcomes import EvidenceOutcome
from releases.replacing import MOST_COUNTING, Upload

HASH_LIST = r"^[0-9a-f]{64}(\s+[0-9a-f]{64})*$"


@extend_schema_field({"type": "string", "pattern": HASH_LIST, "example": "0" * 64})
class HashListField(serializers.RegexField):
    """SHA-256 hashes, separated by spaces."""


class FileSerializer(serializers.Serializer[Any]):
    """One of the files of a report."""

    name = serializers.CharField()
    sha256 = serializers.CharField()
    size = serializers.IntegerField(help_text="In bytes.")


class SignatureSerializer(serializers.Serializer[Any]):
    """Who signed a report, as far as that was checked."""

    trust = serializers.CharField(help_text="What the project calls the signer.")
    identity = serializers.CharField(help_text="The name in the certificate; empty for a key.")
    issuer = serializers.CharField()
    at = serializers.CharField(help_text="Empty for a key.")


class ReplacedReportSerializer(serializers.Serializer[Any]):
    """A report that no longer counts."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    file_name = serializers.CharField()
    outcome = serializers.ChoiceField([str(outcome) for outcome in EvidenceOutcome])
    summary = serializers.CharField()


class EvidenceSerializer(serializers.Serializer[Any]):
    """A report: the hash of its bytes, and the facts that gates read from it."""

    id = serializers.IntegerField()
    kind = serializers.CharField()
    name = serializers.CharField(
        help_text="Which check it is the result of. Of each name the newest report counts."
    )
    artifact_version = serializers.IntegerField(source="artifact_version_id", allow_null=True)
    release = serializers.IntegerField(source="release_id", allow_null=True)
    file_name = serializers.CharField()
    sha256 = serializers.CharField()
    size = serializers.IntegerField(help_text="In bytes.")
    files = FileSerializer(
        many=True, help_text="Where several were sent; the report's bytes are their ZIP then."
    )
    outcome = serializers.ChoiceField([str(outcome) for outcome in EvidenceOutcome])
    summary = serializers.CharField()
    facts = serializers.DictField()
    signed_by = SignatureSerializer(
        source="signatures",
        many=True,
        help_text="Trusted signers, as checked when it came; `evidence.signed_by` for gates.",
    )
    parser_version = serializers.CharField()
    valid_until = serializers.DateTimeField(allow_null=True)
    added_by = serializers.CharField(source="added_by.username")
    manual = serializers.BooleanField(
        source="added_by.is_person", help_text="Uploaded by a person, not by a service account."
    )
    added_at = serializers.DateTimeField()
    replaced_by = serializers.IntegerField(
        source="replaced_by_id",
        allow_null=True,
        help_text="The later report that counts instead; null while this one counts.",
    )
    replaces = ReplacedReportSerializer(
        many=True, help_text="The earlier reports that this one replaced."
    )


_CLIENT: Final = "gatehouse-cli"
_FILE: Final = {"type": "string", "format": "binary"}


@extend_schema_field({"oneOf": [_FILE, {"type": "array", "items": _FILE}]})
class Files(serializers.ListField):
    """One file or several of the same name."""

    child = serializers.FileField(allow_empty_file=True)


class NewEvidenceSerializer(StrictSerializer):
    """A report to add: as multipart with a ``file``, or as JSON with a ``document``."""

    kind = Text(
        max_length=40,
        required=False,
        allow_blank=True,
        help_text="Such as junit, coverage or sarif. Found out where it is left out; the answer says it.",
    )
    name = Text(
        max_length=LONGEST_NAME,
        required=False,
        allow_blank=True,
        help_text="The job or check, such as unit or unit 2/4; it replaces the earlier report of that name "
        "unless that is of another tool or subject. Default: what the report says of its suite or tool.",
    )
    file = Files(
        required=False, help_text="The report. Several parts of this name are one report together."
    )
    document = serializers.JSONField(required=False)
    valid_until = Moment(required=False, allow_null=True)
    sent_with = HashListField(
        HASH_LIST,
        required=False,
        error_messages={"invalid": "Send SHA-256 hashes in lowercase hex, separated by spaces."},
        help_text="SHA-256 of every file of the same job, separated by spaces. These are never replaced.",
    )
    path = Text(
        max_length=MAX_PATH_LENGTH,
        required=False,
        allow_blank=True,
        help_text="Where you have the file. Of several matching reports, the one from this path is replaced.",
    )
    replaces = serializers.ListField(
        child=serializers.IntegerField(),
        required=False,
        max_length=MOST_COUNTING,
        help_text="Ids of reports of the same kind to withdraw, whatever their tool and subject.",
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        """Refuse both, and neither."""
        if ("file" in attrs) == ("document" in attrs):
            raise serializers.ValidationError(
                {"file": ["Send either a multipart file or, as JSON, a document."]}
            )
        return attrs


class EvidenceFilter(filters.FilterSet):
    """Which reports."""

    outcome = filters.ChoiceFilter(choices=[(str(word), str(word)) for word in EvidenceOutcome])

    counts = filters.BooleanFilter(
        field_name="replaced_by",
        lookup_expr="isnull",
        label="Whether it counts, or a later one does.",
    )

    class Meta:
        model = Evidence
        fields = ["kind", "name", "sha256"]


class EvidenceOf(Endpoint):
    """The evidence about one thing."""

    queryset = Evidence.objects.none()
    filterset_class = EvidenceFilter
    parser_classes = [*Endpoint.parser_classes, ReportParser]
    required_scope = Scope.ARTIFACTS

    def page(self, rows: EvidenceQuerySet) -> Response:
        """Answer with a page of it."""
        return self.listed(rows.with_replaced().select_related("added_by"), EvidenceSerializer)

    def add(self, about: ArtifactVersion | Release) -> Response:
        """Add the report in the body."""
        fields = self.body(NewEvidenceSerializer)
        first, *others = files_of(fields)
        is_client = self.request.headers.get("User-Agent") == _CLIENT
        upload = Upload(
            path=fields.get("path", ""),
            sent_with=frozenset(fields.get("sent_with", "").split()),
            from_old_client=is_client and "sent_with" not in fields,
            replaces=fields.get("replaces", ()),
        )
        try:
            evidence = add_evidence(
                about,
                kind=fields.get("kind", ""),
                stream=first.stream,
                file_name=first.name,
                others=others,
                name=fields.get("name", ""),
                valid_until=fields.get("valid_until"),
                upload=upload,
                by=self.caller,
            )
        except EvidenceRefused as refusal:
            if "document" in fields and "file" in refusal.fields:
                refusal.fields["document"] = refusal.fields.pop("file")  # as its sender calls it
            raise
        added = Evidence.objects.with_replaced().select_related("added_by").get(pk=evidence.pk)
        return Response(EvidenceSerializer(added).data, status=201)


class VersionEvidenceView(EvidenceOf):
    """``artifact-versions/{id}/evidence/``."""

    @call(
        "evidence",
        "List the evidence about an artifact version",
        name="artifact_version_evidence_list",
        answer=EvidenceSerializer(many=True),
    )
    def get(self, request: Request, pk: int) -> Response:
        """Newest first; the newest of each name counts, and gates read all names of a kind together."""
        return self.page(Evidence.objects.about_content([self._about(pk).pk]))

    @call(
        "evidence",
        "Add evidence about an artifact version",
        name="artifact_version_evidence_add",
        body=NewEvidenceSerializer,
        answer=EvidenceSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``add_evidence`` in its project. Open change requests are evaluated again by themselves."""
        return self.add(self._about(pk))

    def _about(self, pk: int) -> ArtifactVersion:
        visible = ArtifactVersion.objects.visible_to(self.caller).select_related(
            "artifact__project"
        )
        return one(visible.filter(pk=pk), f"no artifact version {pk}")


class ReleaseEvidenceView(EvidenceOf):
    """``releases/{id}/evidence/``."""

    @call(
        "evidence",
        "List the evidence about a release",
        name="release_evidence_list",
        answer=EvidenceSerializer(many=True),
    )
    def get(self, request: Request, pk: int) -> Response:
        """Newest first; the newest of each name counts, and gates read all names of a kind together."""
        return self.page(Evidence.objects.filter(release=self._about(pk)))

    @call(
        "evidence",
        "Add evidence about a release",
        name="release_evidence_add",
        body=NewEvidenceSerializer,
        answer=EvidenceSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``add_evidence`` in its project. Open change requests are evaluated again by themselves."""
        return self.add(self._about(pk))

    def _about(self, pk: int) -> Release:
        visible = Release.objects.visible_to(self.caller).select_related("project")
        return one(visible.filter(pk=pk), f"no release {pk}")


class EvidenceView(Endpoint):
    """``evidence/{id}/``."""

    @call("evidence", "Read a report's facts", name="evidence_read", answer=EvidenceSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """By its id."""
        visible = (
            Evidence.objects.visible_to(self.caller).with_replaced().select_related("added_by")
        )
        return Response(EvidenceSerializer(one(visible.filter(pk=pk), f"no evidence {pk}")).data)


class RawEvidenceView(Endpoint):
    """``evidence/{id}/raw/``."""

    @extend_schema(
        tags=["evidence"],
        summary="Download a report's bytes",
        operation_id="evidence_download",
        responses={(200, "application/octet-stream"): OpenApiTypes.BINARY},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> HttpResponse | FileResponse:
        """As they came. The ETag is their SHA-256."""
        visible = Evidence.objects.visible_to(self.caller)
        evidence = one(visible.filter(pk=pk), f"no evidence {pk}")
        etag = f'"{evidence.sha256}"'
        if etag in request.headers.get("If-None-Match", ""):
            return HttpResponseNotModified(headers={"ETag": etag})
        # Always a download of no type: what somebody uploaded must never run as a page of this site.
        return FileResponse(
            open_report(evidence),
            as_attachment=True,
            filename=evidence.file_name or f"{evidence.kind}-{evidence.pk}",
            content_type="application/octet-stream",
            headers={"ETag": etag, "X-Content-Type-Options": "nosniff"},
        )
