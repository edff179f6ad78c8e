"""REST API for stored secrets and for the bindings of secret files."""

from typing import Any

from django.urls import URLPattern, URLResolver, path
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.access.account_authority import require_superuser
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.models import TokenScope as Scope
from catalog.secrets.actions import (
    MANAGE_BINDINGS_ACTION,
    create_secret_binding,
    delete_secret,
    revoke_secret_binding,
    set_secret,
)
from catalog.secrets.models import SecretBinding, SecretSource, StoredSecret
from catalog.secrets.stored import MAX_HOSTS, MAX_VALUE_LENGTH


class SecretSerializer(serializers.Serializer[Any]):
    """A secret that a project stores. Its value is never returned."""

    name = serializers.CharField()
    hosts = serializers.ListField(child=serializers.CharField())
    version = serializers.IntegerField(help_text="Increases with every new value.")
    expires_at = serializers.DateTimeField(allow_null=True, help_text="Null if it is unknown.")
    updated_at = serializers.DateTimeField()
    updated_by = serializers.CharField(source="updated_by.username")


class NewSecretSerializer(StrictSerializer):
    """A secret's name, its new value, and where it may be sent."""

    name = StrictCharField(max_length=100)
    value = StrictCharField(max_length=MAX_VALUE_LENGTH, write_only=True)
    hosts = serializers.ListField(
        child=StrictCharField(max_length=253),
        max_length=MAX_HOSTS,
        required=False,
        help_text="The hosts that the value may be sent to, such as api.github.com. If omitted, an "
        "existing secret keeps its hosts.",
    )
    expires_at = StrictDateTimeField(
        required=False,
        allow_null=True,
        help_text="When the value expires. Not needed for a JWT, a certificate or an Azure SAS.",
    )


class SecretsView(BaseApiView):
    """``projects/{slug}/secrets/``."""

    queryset = StoredSecret.objects.none()

    @api_operation(
        "secrets",
        "List a project's secrets",
        name="secrets_list",
        response=SecretSerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Returns names and hosts, never values."""
        secrets = StoredSecret.objects.active().filter(project=self.get_project(slug))
        return self.list_response(secrets.select_related("updated_by"), SecretSerializer)

    @api_operation(
        "secrets",
        "Add or rotate a secret",
        name="secrets_set",
        body=NewSecretSerializer,
        response=SecretSerializer,
        status=201,
        other_statuses={200: "The secret existed and was rotated."},
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Needs a second person if a protected environment's target or gate uses the name."""
        project = self.get_project(slug)
        fields = self.validate_body(NewSecretSerializer)
        secret, is_new = set_secret(project, **fields, by=self.caller)
        return Response(SecretSerializer(secret).data, status=201 if is_new else 200)


class SecretView(BaseApiView):
    """``projects/{slug}/secrets/{name}/``."""

    @api_operation(
        "secrets", "Delete a secret", name="secrets_delete", status=204, scope=Scope.ADMIN
    )
    def delete(self, request: Request, slug: str, name: str) -> Response:
        """Integrations that use the secret fail from their next use."""
        delete_secret(self.get_project(slug), name, by=self.caller)
        return Response(status=204)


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
    path("projects/<slug:slug>/secrets/", SecretsView.as_view()),
    path("projects/<slug:slug>/secrets/<str:name>/", SecretView.as_view()),
    path("secret-bindings/", SecretBindingsView.as_view()),
    path("secret-bindings/<int:pk>/revoke/", RevokeSecretBindingView.as_view()),
]
