"""API endpoints for a project's OCI registries, and for the attachments of images."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.artifact_versions import get_visible_version
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from catalog.models import TokenScope as Scope
from releases.actions.import_attachments import import_attachments
from releases.actions.remove_oci_registry import remove_oci_registry
from releases.actions.set_oci_registry import set_oci_registry


class OciRegistrySerializer(serializers.Serializer[Any]):
    """An OCI registry or Helm chart repository. The secret's value is never included."""

    id = serializers.IntegerField()
    url = serializers.CharField()
    username = serializers.CharField()
    secret = serializers.CharField()
    created_at = serializers.DateTimeField()


class NewOciRegistrySerializer(StrictSerializer):
    """A registry's address and credentials."""

    url = StrictCharField(max_length=290, help_text="The host, such as https://ghcr.io.")
    username = StrictCharField(max_length=200, required=False, allow_blank=True)
    secret = StrictCharField(
        max_length=100,
        required=False,
        allow_blank=True,
        help_text="The name of the project secret with the password or token.",
    )


class ImportedAttachmentSerializer(serializers.Serializer[Any]):
    """What became of one attached file."""

    digest = serializers.CharField()
    message = serializers.CharField()
    evidence = serializers.IntegerField(
        source="evidence.pk", allow_null=True, help_text="The report's ID, or null if skipped."
    )


class AttachmentImportSerializer(serializers.Serializer[Any]):
    """The result of an import."""

    attachments = ImportedAttachmentSerializer(many=True)


class OciRegistryViewSet(BaseViewSet):
    """The OCI registries of a project."""

    tag = "projects"
    operation_prefix = "oci_registries"
    serializer_class = OciRegistrySerializer

    @Get("List a project's OCI registries")
    def list(self, request: Request, slug: str) -> Response:
        """Gatehouse resolves tags and checks images only in these registries."""
        registries = self.get_project(slug).oci_registries.active()
        return self.list_response(registries, OciRegistrySerializer)

    @Post(
        "Add or update an OCI registry",
        body=NewOciRegistrySerializer,
        status=201,
        other_statuses={200: "The project already had this host. Its credentials were replaced."},
    )
    def set(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        registry, is_new = set_oci_registry(
            self.get_project(slug), **self.validate_body(NewOciRegistrySerializer), by=self.caller
        )
        return Response(OciRegistrySerializer(registry).data, status=201 if is_new else 200)

    @Delete("Remove an OCI registry", status=204)
    def remove(self, request: Request, slug: str, pk: int) -> Response:
        """Requires ``manage_project``."""
        remove_oci_registry(self.get_project(slug), pk, by=self.caller)
        return Response(status=204)


class AttachmentsView(BaseApiView):
    """``artifact-versions/{id}/attachments/``."""

    required_scope = Scope.ARTIFACTS

    @api_operation(
        "evidence",
        "Import an image's attachments as evidence",
        name="attachments_import",
        response=AttachmentImportSerializer,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``add_evidence``. Imports the SBOMs, signatures and provenance in the registry."""
        results = import_attachments(get_visible_version(pk, self.caller), by=self.caller)
        return Response(AttachmentImportSerializer({"attachments": results}).data)
