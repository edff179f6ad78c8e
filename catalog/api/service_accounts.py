"""REST API for service accounts."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.actions.create_service_account import create_service_account
from catalog.actions.deactivate_service_account import deactivate_service_account
from catalog.api.endpoint import get_or_not_found
from catalog.api.pending_work import PendingWorkChoiceSerializer, should_keep_pending_work
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import ServiceAccount, User


class ServiceAccountSerializer(serializers.Serializer[Any]):
    """A non-human account. Its roles determine its permissions."""

    username = serializers.CharField(source="user.username")
    project = serializers.CharField(source="project.slug")
    description = serializers.CharField()
    is_active = serializers.BooleanField(source="user.is_active")
    created_at = serializers.DateTimeField()


class NewServiceAccountSerializer(StrictSerializer):
    """A new service account. The username must be a slug."""

    username = StrictCharField(max_length=63)
    description = StrictCharField(max_length=300, required=False, allow_blank=True)


class ServiceAccountFilter(filters.FilterSet):
    """Filters for the service account list."""

    username = filters.CharFilter("user__username")
    is_active = filters.BooleanFilter("user__is_active")


class ServiceAccountViewSet(BaseViewSet):
    """Service accounts."""

    tag = "service accounts"
    serializer_class = ServiceAccountSerializer
    filterset_class = ServiceAccountFilter

    @Get("List the service accounts of a project")
    def list(self, request: Request, slug: str) -> Response:
        """Newest first."""
        rows = ServiceAccount.objects.filter(project=self.get_project(slug))
        return self.list_response(rows.select_related("user", "project"), ServiceAccountSerializer)

    @Post("Create a service account", body=NewServiceAccountSerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``manage_service_accounts``.

        The account has no permissions until it is assigned a role.
        """
        project = self.get_project(slug)
        fields = self.validate_body(NewServiceAccountSerializer)
        account = create_service_account(project, **fields, by=self.caller)
        return Response(ServiceAccountSerializer(account).data, status=201)

    @Get("Get a service account")
    def read(self, request: Request, username: str) -> Response:
        """Returns 404 if you do not have access to the account's project."""
        return Response(
            ServiceAccountSerializer(get_visible_service_account(username, self.caller)).data
        )

    @Post("Deactivate a service account", body=PendingWorkChoiceSerializer)
    def deactivate(self, request: Request, username: str) -> Response:
        """Requires ``manage_service_accounts``.

        Deactivation is permanent and revokes the account's tokens.

        Pending work that the account started is stopped, unless ``under_way`` is ``go_on``.
        """
        account = get_visible_service_account(username, self.caller)
        keep_pending_work = should_keep_pending_work(
            self.validate_body(PendingWorkChoiceSerializer)
        )
        account = deactivate_service_account(
            account, keep_pending_work=keep_pending_work, by=self.caller
        )
        return Response(ServiceAccountSerializer(account).data)


def get_visible_service_account(username: str, caller: User) -> ServiceAccount:
    """Return the service account, or raise ``NotFound`` if it does not exist or is not visible."""
    visible = ServiceAccount.objects.visible_to(caller).select_related("user", "project")
    return get_or_not_found(
        visible.filter(user__username=username), f"no service account {username!r:.80}"
    )
