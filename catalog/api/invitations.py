"""REST API for invitations."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.invitations import create_invitation, revoke_invitation
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from catalog.errors import InvalidInput
from catalog.models import Invitation, Role
from catalog.permissions import GlobalPermission, require_global_permission


class InvitationSerializer(serializers.Serializer[Any]):
    """An invitation that has not been accepted or revoked."""

    id = serializers.IntegerField()
    email = serializers.CharField()
    project = serializers.CharField(source="project.slug", default=None, allow_null=True)
    role = serializers.CharField(source="role.slug", default=None, allow_null=True)
    invited_by = serializers.CharField(source="invited_by.username")
    created_at = serializers.DateTimeField()
    emailed_at = serializers.DateTimeField(allow_null=True)
    expires_at = serializers.DateTimeField()


class InvitationLinkSerializer(InvitationSerializer):
    """A new invitation with its link."""

    url = serializers.CharField(
        allow_null=True, help_text="Returned once. Null in an idempotent replay."
    )


class NewInvitationSerializer(StrictSerializer):
    """An address, and optionally the slugs of a project and of a role in it."""

    email = StrictCharField(max_length=254)
    project = StrictCharField(max_length=63, required=False, allow_null=True)
    role = StrictCharField(max_length=63, required=False, allow_null=True)
    send_email = serializers.BooleanField(default=True)


class InvitationViewSet(BaseViewSet):
    """Invitations that have not been accepted or revoked."""

    tag = "people"
    operation_prefix = "invitations"
    serializer_class = InvitationSerializer

    @Get("List invitations")
    def list(self, request: Request) -> Response:
        """Requires the global permission ``manage_people``. Includes expired invitations."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        return self.list_response(Invitation.objects.visible_to(self.caller), InvitationSerializer)

    @Post(
        "Invite a person",
        body=NewInvitationSerializer,
        response=InvitationLinkSerializer,
        status=201,
    )
    def create(self, request: Request) -> Response:
        """Requires ``manage_people``, and ``manage_members`` in the project.

        Replaces an earlier invitation of the address to the same project and role. Another role is
        added. Unlike the link in the email, the returned one does not verify the address.
        """
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        fields = self.validate_body(NewInvitationSerializer)
        if slug := fields.get("project"):
            fields["project"] = self.get_project(slug)
        if slug := fields.get("role"):
            fields["role"] = Role.objects.filter(slug=slug).first()
            if fields["role"] is None:
                raise InvalidInput.for_field("role", f"No role is named {slug!r}.")
        invitation, url = create_invitation(**fields, by=self.caller)
        data = dict(InvitationSerializer(invitation).data)
        response = Response(data | {"url": url}, status=201, headers={"Cache-Control": "no-store"})
        response.kept_instead = data | {"url": None}  # type: ignore[attr-defined]  # read by the idempotency middleware
        return response

    @Delete("Revoke an invitation", status=204)
    def revoke(self, request: Request, pk: int) -> Response:
        """Requires the global permission ``manage_people``."""
        require_global_permission(GlobalPermission.MANAGE_USERS, self.caller)
        matches = Invitation.objects.visible_to(self.caller).filter(pk=pk)
        revoke_invitation(get_or_not_found(matches, f"no invitation {pk}"), by=self.caller)
        return Response(status=204)
