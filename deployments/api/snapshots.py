"""API views to report an environment's live state, and to read its history."""

import re
from typing import Any, Final

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import (
    BoundedListField,
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from catalog.models.artifact import DIGEST
from deployments.actions.change_source import set_source_interval
from deployments.actions.report_snapshot import report_snapshot, require_reporter
from deployments.api.environments import SeenImageSerializer
from deployments.models import Snapshot
from deployments.models.snapshot_source import MAX_INTERVAL_SECONDS, SOURCE_NAME_VALIDATOR
from deployments.runner.image_check import read_deployed_platforms
from deployments.sources.attribution import FolderComparison, ReportedItem

MAX_REPORTED_ITEMS: Final = 1000
MAX_REPORTED_FILES: Final = 10_000
MAX_DIFFERING_FILES: Final = 50
MAX_EXCLUDED_PATTERNS: Final = 200


class ImageThenSerializer(SeenImageSerializer):
    """A container that ran an image, or a service that served a model."""

    approved_by = None  # type: ignore[assignment]  # DRF's way to leave a field out


class SnapshotSerializer(serializers.Serializer[Any]):
    """The live state from a point in time until the next snapshot.

    If `is_known` is false, the environment was not fully observed from that time, and `images` is the last
    observation.
    """

    id = serializers.IntegerField()
    at = serializers.DateTimeField(source="seen_at")
    is_known = serializers.BooleanField()
    why_not = serializers.CharField()
    images = ImageThenSerializer(many=True)


class _QuerySerializer(StrictSerializer):
    at = StrictDateTimeField(
        required=False, help_text="Return only the snapshot that was current at this time."
    )


class ReportedFileSerializer(StrictSerializer):
    """An image or file that runs."""

    digest = StrictCharField(validators=[DIGEST])
    artifact = StrictCharField(
        max_length=255,
        required=False,
        allow_blank=True,
        help_text="The artifact's name. Without it, the digest and the URI identify the artifact.",
    )
    uri = StrictCharField(
        max_length=1000,
        required=False,
        allow_blank=True,
        help_text="The image reference or the file's address. Credentials and the query are not stored.",
    )


class DifferingFileSerializer(StrictSerializer):
    """A file that differs from the deployed version."""

    change = StrictChoiceField(["added", "changed", "missing"])
    path = StrictCharField(max_length=300, trim_whitespace=False)


class FolderComparisonSerializer(StrictSerializer):
    """How a folder differs from the files that `snapshots/folders/` returns."""

    artifact = StrictCharField(max_length=200)
    total = StrictIntegerField(max_value=10**9, help_text="The number of differing files.")
    files = BoundedListField(
        child=DifferingFileSerializer(), allow_empty=False, max_length=MAX_DIFFERING_FILES
    )


class ReportedArtifactSerializer(ReportedFileSerializer):
    """An image, file or folder that runs."""

    digest = StrictCharField(
        validators=[DIGEST], required=False, help_text="Required unless there is an `error`."
    )
    error = StrictCharField(
        max_length=500,
        required=False,
        help_text="Why the digest is missing, or covers only a part of the folder. The item is then not "
        "verified.",
    )
    download_metadata = StrictCharField(
        max_length=300,
        required=False,
        trim_whitespace=False,
        help_text="A file that the folder's digest omits because model downloaders add it. Any other "
        "artifact is then not verified.",
    )
    comparison = FolderComparisonSerializer(required=False)
    other_digests = serializers.ListField(
        child=StrictCharField(validators=[DIGEST]),
        required=False,
        help_text="Further digests of the same image, such as in Docker's `RepoDigests`.",
    )
    files = serializers.ListField(
        child=ReportedFileSerializer(),
        required=False,
        help_text="The files of a folder. They are used instead of it if any of them is an artifact.",
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        if not attrs.keys() & {"digest", "error"}:
            raise serializers.ValidationError({"digest": ["This field is required."]}, "required")
        if len(attrs.get("files", ())) >= MAX_REPORTED_ITEMS:
            message = f"List fewer than {MAX_REPORTED_ITEMS} files, or only the folder's digest."
            raise serializers.ValidationError({"files": [message]})
        return attrs


class SnapshotReportSerializer(StrictSerializer):
    """Everything that one source sees running."""

    source = StrictCharField(  # type: ignore[assignment]  # a field of that name
        validators=[SOURCE_NAME_VALIDATOR], help_text="The name of the host or job."
    )
    interval_seconds = StrictIntegerField(
        max_value=MAX_INTERVAL_SECONDS,
        required=False,
        help_text="The longest time between its reports. Defaults to its current interval, or to 3600.",
    )
    artifacts = serializers.ListField(child=ReportedArtifactSerializer())
    exclude = BoundedListField(
        child=StrictCharField(max_length=200, trim_whitespace=False),
        required=False,
        max_length=MAX_EXCLUDED_PATTERNS,
        help_text="The patterns that the host has left out of its folders. The live state shows them.",
    )
    dry_run = serializers.BooleanField(default=False, help_text="Only return the differences.")

    def to_internal_value(self, data: Any) -> Any:
        """Count the items first, because validating them takes much longer."""
        if (
            _count_items(data, "artifacts", "other_digests") > MAX_REPORTED_ITEMS
            or _count_items(data, "artifacts", "files") > MAX_REPORTED_FILES
        ):
            message = (
                f"A snapshot can have at most {MAX_REPORTED_ITEMS} items, and {MAX_REPORTED_FILES} "
                "with the files of its folders. Use several sources."
            )
            raise serializers.ValidationError({"artifacts": [message]})
        return super().to_internal_value(data)


class SnapshotReceiptSerializer(serializers.Serializer[Any]):
    """A recorded report."""

    source = serializers.CharField(source="source.name")  # type: ignore[assignment]  # a field of that name
    interval_seconds = serializers.IntegerField(source="source.interval_seconds")
    reported_at = serializers.DateTimeField(source="source.reported_at")
    why_not = serializers.CharField(
        help_text="Why the environment's live state is unknown, if it is."
    )
    differences = serializers.ListField(
        child=serializers.CharField(), help_text="The report's findings, without accepted risks."
    )
    unverified = serializers.ListField(
        child=serializers.CharField(), help_text="The report's items that could not be compared."
    )


def _count_items(data: Any, key: str, *nested: str) -> int:
    items = data.get(key) if isinstance(data, dict) else None
    if not isinstance(items, list):
        return 0
    return len(items) + sum(_count_items(item, name) for item in items for name in nested)


def _build_item(fields: dict[str, Any]) -> ReportedItem:
    uri = re.sub(r"(?<=://)[^/]*@(?!sha256:)|\?.*", "", fields.get("uri", ""))
    files = list(map(_build_item, fields.get("files", ())))
    comparison = FolderComparison(**fields["comparison"]) if "comparison" in fields else None
    values: dict[str, Any] = fields | {"uri": uri, "files": files, "comparison": comparison}
    return ReportedItem(**values)


class SnapshotViewSet(BaseViewSet):
    """The live state snapshots of an environment."""

    tag = "environments"
    operation_prefix = "snapshots"
    required_scope = Scope.SNAPSHOTS
    serializer_class = SnapshotSerializer

    @Get("List an environment's live state snapshots", parameters=[_QuerySerializer])
    def list(self, request: Request, slug: str, name: str) -> Response:
        """Returns the newest snapshots first. A snapshot is taken whenever the live state changes."""
        rows = Snapshot.objects.filter(environment=self.get_environment(slug, name))
        if "at" in request.query_params:
            serializer = _QuerySerializer(data={"at": request.query_params["at"]})
            serializer.is_valid(raise_exception=True)
            rows = rows.filter(pk__in=rows.at(serializer.validated_data["at"]).values("pk")[:1])
        return self.list_response(rows, SnapshotSerializer)

    @Post(
        "Report the live state of an environment",
        body=SnapshotReportSerializer,
        response=SnapshotReceiptSerializer,
        status=201,
    )
    def create(self, request: Request, slug: str, name: str) -> Response:
        """Requires a service account with `submit_change`.

        In a protected environment, its credential must be confirmed. A longer interval returns 202
        there: the report is recorded, and the interval waits for a second person.
        """
        environment = self.get_environment(slug, name)
        fields = self.validate_body(SnapshotReportSerializer)
        items = list(map(_build_item, fields.pop("artifacts")))
        if digests := {item.digest for item in items if item.repository}:
            require_reporter(environment, self.caller)
            read_deployed_platforms(environment, digests)
        report = report_snapshot(environment, items=items, **fields, by=self.caller)
        seconds = fields.get("interval_seconds", report.source.interval_seconds)
        if seconds != report.source.interval_seconds and not fields["dry_run"]:
            report = report._replace(
                source=set_source_interval(report.source, seconds=seconds, by=self.caller)
            )
        return Response(SnapshotReceiptSerializer(report).data, status=201)
