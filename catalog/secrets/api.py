"""REST API for secret bindings."""

from typing import Any

from django.urls import URLPattern, URLResolver, path
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.access.account_authority import require_superuser
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictSerializer
from catalog.models import TokenScope as Scope
from catalog.secrets.actions import (
    MANAGE_BINDINGS_ACTION,
    create_secret_binding,
    revoke_secret_binding,
)
from catalog.secrets.models import SecretBinding, SecretSource


class SecretBindingSerializer(serializers.Serializer[Any]):
    """Allows a project to use a secret for one host. The secret's value is never returned."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    directory = serializers.ChoiceField(SecretSource.choices, source="source")
    project = serializers.CharField(source="project.slug", default=None, allow_null=True)
    all_projects = serializers.BooleanField()
    host = serializers.CharField()
    created_at = serializers.DateTimeField()
    created_by = serializers.CharField(
        source="created_by.username",
        default=None,
        allow_null=True,
        help_text="Null if the upgrade created the binding.",
    )
    revoked_at = serializers.DateTimeField(allow_null=True)


class NewSecretBindingSerializer(StrictSerializer):
    """Without ``project`` and ``all_projects``, the binding is for organization-wide subscriptions."""

    name = StrictCharField(max_length=100, help_text="The secret's file name.")
    directory = StrictChoiceField(SecretSource.choices)
    project = StrictCharField(max_length=63, required=False)
    all_projects = serializers.BooleanField(required=False)
    host = StrictCharField(
        max_length=253,
        required=False,
        allow_blank=True,
        help_text="Empty for chat webhook URLs and for the signing keys of targets, triggers and gates.",
    )


class SecretBindingFilter(filters.FilterSet):
    """Filters for the list of bindings."""

    name = filters.CharFilter("name")
    project = filters.CharFilter("project__slug")
    active = filters.BooleanFilter("revoked_at", lookup_expr="isnull")


class SecretBindingsView(BaseApiView):
    """``secret-bindings/``."""

    queryset = SecretBinding.objects.none()
    filterset_class = SecretBindingFilter

    @api_operation(
        "secrets",
        "List secret bindings",
        name="secret_bindings_list",
        response=SecretBindingSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Administrators only. Includes revoked bindings unless ``active=true``."""
        require_superuser(self.caller, MANAGE_BINDINGS_ACTION)
        bindings = SecretBinding.objects.select_related("project", "created_by")
        return self.list_response(bindings, SecretBindingSerializer)

    @api_operation(
        "secrets",
        "Bind a secret",
        name="secret_bindings_create",
        body=NewSecretBindingSerializer,
        response=SecretBindingSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request) -> Response:
        """Administrators only."""
        fields = self.validate_body(NewSecretBindingSerializer)
        slug, source = fields.pop("project", None), fields.pop("directory")
        project = self.get_project(slug) if slug else None
        binding = create_secret_binding(**fields, source=source, project=project, by=self.caller)
        return Response(SecretBindingSerializer(binding).data, status=201)


class RevokeSecretBindingView(BaseApiView):
    """``secret-bindings/{id}/revoke/``."""

    @api_operation(
        "secrets",
        "Revoke a secret binding",
        name="secret_bindings_revoke",
        response=SecretBindingSerializer,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Administrators only. References that depend on the binding fail from their next use."""
        return Response(SecretBindingSerializer(revoke_secret_binding(pk, by=self.caller)).data)


urlpatterns: list[URLPattern | URLResolver] = [
    path("secret-bindings/", SecretBindingsView.as_view()),
    path("secret-bindings/<int:pk>/revoke/", RevokeSecretBindingView.as_view()),
]
