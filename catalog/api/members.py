"""REST API for project memberships."""

from typing import Any

from django.db.models import Model, QuerySet
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.api.confirmable import ConfirmableSerializer
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import (
    RelatedNamesField,
    StrictCharField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from catalog.errors import InvalidInput
from catalog.models import Environment, Membership, Project, Role, Team, User


class MembershipSerializer(ConfirmableSerializer):
    """A role assigned to a user or team. Empty `environments` means all environments."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    user = serializers.CharField(source="user.username", default=None, allow_null=True)
    team = serializers.CharField(source="team.slug", default=None, allow_null=True)
    role = serializers.CharField(source="role.slug")
    environments = RelatedNamesField(attribute="name")
    expires_at = serializers.DateTimeField(allow_null=True)
    created_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)


class NewMembershipSerializer(StrictSerializer):
    """A role to assign to a user (by username) or team (by slug), optionally limited or expiring."""

    user = StrictCharField(max_length=150, required=False)
    team = StrictCharField(max_length=63, required=False)
    role = StrictCharField(max_length=63)
    environments = serializers.ListField(
        child=StrictCharField(max_length=63), required=False, max_length=200
    )
    expires_at = StrictDateTimeField(required=False, allow_null=True)


class MembershipFilter(filters.FilterSet):
    """Filters for the membership list."""

    user = filters.CharFilter("user__username")
    team = filters.CharFilter("team__slug")
    role = filters.CharFilter("role__slug")


class MemberViewSet(BaseViewSet):
    """The memberships of a project."""

    tag = "members"
    serializer_class = MembershipSerializer
    filterset_class = MembershipFilter

    @Get("List a project's members")
    def list(self, request: Request, slug: str) -> Response:
        """Returns only active memberships."""
        rows = (
            Membership.objects.filter(project=self.get_project(slug))
            .active()
            .select_related("project", "user", "team", "role")
            .prefetch_related("environments")
        )
        return self.list_response(rows, MembershipSerializer)

    @Post("Assign a role", body=NewMembershipSerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``manage_members``. Specify either ``user`` or ``team``."""
        project = self.get_project(slug)
        membership = grant_membership(
            project,
            **resolve_names(project, self.validate_body(NewMembershipSerializer)),
            by=self.caller,
        )
        return Response(MembershipSerializer(membership).data, status=201)

    @Delete("End a membership", status=204)
    def end(self, request: Request, pk: int) -> Response:
        """Requires ``manage_members``. The permissions end immediately, and the record is kept as history."""
        visible = Membership.objects.filter(project__in=Project.objects.visible_to(self.caller))
        end_membership(
            get_or_not_found(visible.filter(pk=pk), f"no membership {pk}"), by=self.caller
        )
        return Response(status=204)


def resolve_names(project: Project, fields: dict[str, Any]) -> dict[str, Any]:
    """Replace the names in the request with model instances."""
    names = fields.pop("environments", [])
    resolved: dict[str, Any] = {
        "role": get_or_invalid("role", fields["role"], Role.objects.filter(slug=fields["role"])),
        "environments": [
            get_or_invalid(
                "environments",
                name,
                Environment.objects.filter(project=project, name__now_or_formerly=name),
            )
            for name in dict.fromkeys(names)
        ],
        "expires_at": fields.get("expires_at"),
    }
    if "user" in fields:
        resolved["user"] = get_or_invalid(
            "user", fields["user"], User.objects.filter(username=fields["user"])
        )
    if "team" in fields:
        resolved["team"] = get_or_invalid(
            "team", fields["team"], Team.objects.filter(slug=fields["team"])
        )
    return resolved


def get_or_invalid[ModelT: Model](field: str, name: str, queryset: QuerySet[ModelT]) -> ModelT:
    """Return the first row, or raise ``InvalidInput`` for the field that named it."""
    instance = queryset.first()
    if instance is None:
        raise InvalidInput.for_field(field, f"No {field.removesuffix('s')} is named {name!r:.80}.")
    return instance
