"""API for stating who produced a model version."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.artifact_version_serializers import AuthorSerializer, build_tag_object_field
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.artifacts.authors import MAX_AUTHORS
from catalog.models import TokenScope as Scope
from catalog.models.artifact import DIGEST
from models_registry.actions.vouch import JobSource, vouch_for_version
from models_registry.models import ModelVersion
from models_registry.sync.vouchers import list_vouchers
from releases.contents.training_commits import find_reviewed_commit


def _build_authors_field(help_text: str) -> serializers.ListField:
    return serializers.ListField(
        child=AuthorSerializer(), required=False, max_length=MAX_AUTHORS, help_text=help_text
    )


class JobSourceSerializer(StrictSerializer):
    """What a training job ran. It is read only for a service account."""

    repository = StrictCharField(max_length=500, required=False, allow_blank=True)
    commit = StrictCharField(max_length=64, required=False, allow_blank=True)
    build_url = StrictCharField(max_length=500, required=False, allow_blank=True)
    tag_object = build_tag_object_field()
    authors = _build_authors_field("Those of `commit`, and of all commits after `authors_since`.")
    earlier_authors = _build_authors_field(
        "Authors from before the project existed. They count as authors, but need no account."
    )
    starters = _build_authors_field("The users who started the job.")
    truncated = serializers.BooleanField(
        required=False, help_text="Whether the available history does not reach `authors_since`."
    )


class NewVoucherSerializer(StrictSerializer):
    """The statement that the caller produced a model version."""

    digest = StrictCharField(
        required=False,
        validators=[DIGEST],
        help_text="The digest of the caller's own files. By default, that of the imported ones.",
    )
    source = JobSourceSerializer(required=False)  # type: ignore[assignment]  # shadows Field.source


class VoucherSerializer(serializers.Serializer[Any]):
    """The statement that a person or a job produced a model version."""

    id = serializers.IntegerField()
    digest = serializers.CharField(help_text="Empty until the import is complete.")
    vouched_by = serializers.CharField(
        source="vouched_by.username", help_text="For an unconfirmed credential, its issuer."
    )
    vouched_at = serializers.DateTimeField()
    commit = serializers.CharField()
    build_url = serializers.CharField()
    authors = serializers.ListField(child=serializers.DictField(child=serializers.CharField()))
    problem = serializers.CharField(
        help_text="Why the job's authors are unknown. If set, the voucher saves no approval."
    )


class VouchersSerializer(serializers.Serializer[Any]):
    """The vouchers of a model version and of its copies."""

    vouchers = VoucherSerializer(many=True)
    artifact = serializers.CharField()
    authors_since = serializers.CharField(
        help_text="A job reports the authors of all commits after this one. Empty for the whole history."
    )


class VoucherViewSet(BaseViewSet):
    """The vouchers for a model version."""

    tag = "models"
    operation_prefix = "model_versions"
    required_scope = Scope.ARTIFACTS
    serializer_class = VouchersSerializer

    @Get("Get the vouchers of a model version")
    def vouchers(self, request: Request, pk: int) -> Response:
        """Oldest first."""
        version = self._get_version(pk)
        artifact = version.model.artifact
        result = {
            "vouchers": list_vouchers(version),
            "artifact": artifact.name,
            "authors_since": find_reviewed_commit(artifact),
        }
        return Response(VouchersSerializer(result).data)

    @Post(
        "Vouch for a model version",
        body=NewVoucherSerializer,
        response=VoucherSerializer,
        status=201,
        other_statuses={200: "The caller has vouched for it already. Nothing changed."},
    )
    def vouch(self, request: Request, pk: int) -> Response:
        """Requires ``register_artifact``. The caller then counts as its author. Creates no request."""
        version = self._get_version(pk)
        fields = self.validate_body(NewVoucherSerializer)
        voucher, is_new = vouch_for_version(
            version,
            digest=fields.get("digest", ""),
            source=JobSource(**fields.get("source", {})),
            by=self.caller,
        )
        return Response(VoucherSerializer(voucher).data, status=201 if is_new else 200)

    def _get_version(self, pk: int) -> ModelVersion:
        rows = ModelVersion.objects.visible_to(self.caller).filter(pk=pk)
        related = rows.select_related("model__registry", "model__artifact", "artifact_version")
        return get_or_not_found(related, f"no model version {pk}")
