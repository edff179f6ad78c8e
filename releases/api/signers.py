"""API for the signers whose report signatures a project trusts."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from releases.actions.add_trusted_signer import add_trusted_signer
from releases.actions.remove_trusted_signer import remove_trusted_signer
from releases.models import TrustedSigner


class SignerSerializer(serializers.Serializer[Any]):
    """A trusted signer: a public key, or a certificate identity with a trusted root."""

    id = serializers.IntegerField()
    name = serializers.CharField(
        help_text="Gates read this name as `trust` in `evidence.signed_by`."
    )
    public_key = serializers.CharField()
    issuer = serializers.CharField()
    identity = serializers.CharField()
    repository = serializers.CharField()
    has_own_root = serializers.SerializerMethodField(
        help_text="Whether a custom root is used instead of the public Sigstore root. False for keys."
    )
    added_by = serializers.CharField(source="added_by.username")
    added_at = serializers.DateTimeField()

    def get_has_own_root(self, signer: TrustedSigner) -> bool:
        return bool(signer.trusted_root)


class NewSignerSerializer(StrictSerializer):
    """A signer to trust. Send either `public_key`, or `issuer` and `identity`."""

    name = StrictCharField(max_length=100)
    public_key = StrictCharField(
        max_length=10_000,
        required=False,
        allow_blank=True,
        help_text="In PEM format, as in cosign.pub.",
    )
    issuer = StrictCharField(max_length=300, required=False, allow_blank=True)
    identity = StrictCharField(
        max_length=500,
        required=False,
        allow_blank=True,
        help_text="The identity in the certificate. You can use `*` after the `@`.",
    )
    repository = StrictCharField(
        max_length=300,
        required=False,
        allow_blank=True,
        help_text="The repository URL or ID that the certificate must contain.",
    )
    trusted_root = serializers.DictField(
        required=False, help_text="A single trusted root. Defaults to the public Sigstore root."
    )


class SignerViewSet(BaseViewSet):
    """The trusted signers of a project."""

    tag = "evidence"
    operation_prefix = "trusted_signers"
    serializer_class = SignerSerializer

    @Get("List a project's trusted signers")
    def list(self, request: Request, slug: str) -> Response:
        """Sorted newest first."""
        trusted = TrustedSigner.objects.active().filter(project=self.get_project(slug))
        return self.list_response(
            trusted.select_related("added_by").order_by("-id"), SignerSerializer
        )

    @Post("Add a trusted signer", body=NewSignerSerializer, status=201)
    def add(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``. Existing reports are not verified again."""
        signer = add_trusted_signer(
            self.get_project(slug), **self.validate_body(NewSignerSerializer), by=self.caller
        )
        return Response(SignerSerializer(signer).data, status=201)

    @Delete("Remove a trusted signer", status=204)
    def remove(self, request: Request, slug: str, pk: int) -> Response:
        """Requires ``manage_project``. Signatures that were already verified remain valid."""
        trusted = TrustedSigner.objects.active().filter(project=self.get_project(slug))
        remove_trusted_signer(
            get_or_not_found(trusted.filter(pk=pk), f"no trusted signer {pk}"), by=self.caller
        )
        return Response(status=204)
