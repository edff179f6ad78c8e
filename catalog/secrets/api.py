"""REST API for stored secrets and for the bindings of secret files."""

from typing import Any

from django.urls import URLPattern, URLResolver, path
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.access.account_authority import require_superuser
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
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


class SecretViewSet(BaseViewSet):
    """The secrets that a project stores."""

    tag = "secrets"
    serializer_class = SecretSerializer

    @Get("List a project's secrets")
    def list(self, request: Request, slug: str) -> Response:
        """Returns names and hosts, never values."""
        secrets = StoredSecret.objects.active().filter(project=self.get_project(slug))
        return self.list_response(secrets.select_related("updated_by"), SecretSerializer)

    @Post(
        "Add or rotate a secret",
        body=NewSecretSerializer,
        status=201,
        other_statuses={200: "The secret existed and was rotated."},
    )
    def set(self, request: Request, slug: str) -> Response:
        """Needs a second person if a protected environment's target or gate uses the name."""
        project = self.get_project(slug)
        fields = self.validate_body(NewSecretSerializer)
        secret, is_new = set_secret(project, **fields, by=self.caller)
        return Response(SecretSerializer(secret).data, status=201 if is_new else 200)

    @Delete("Delete a secret", name="secrets_delete", status=204)
    def destroy(self, request: Request, slug: str, name: str) -> Response:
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


class SecretBindingViewSet(BaseViewSet):
    """The bindings of secret files."""

    tag = "secrets"
    operation_prefix = "secret_bindings"
    serializer_class = SecretBindingSerializer
    filterset_class = SecretBindingFilter

    @Get("List secret bindings")
    def list(self, request: Request) -> Response:
        """Administrators only. Includes revoked bindings unless ``active=true``."""
        require_superuser(self.caller, MANAGE_BINDINGS_ACTION)
        bindings = SecretBinding.objects.select_related("project", "created_by")
        return self.list_response(bindings, SecretBindingSerializer)

    @Post("Bind a secret", body=NewSecretBindingSerializer, status=201)
    def create(self, request: Request) -> Response:
        """Administrators only."""
        fields = self.validate_body(NewSecretBindingSerializer)
        slug, source = fields.pop("project", None), fields.pop("directory")
        project = self.get_project(slug) if slug else None
        binding = create_secret_binding(**fields, source=source, project=project, by=self.caller)
        return Response(SecretBindingSerializer(binding).data, status=201)

    @Post("Revoke a secret binding")
    def revoke(self, request: Request, pk: int) -> Response:
        """Administrators only. References that depend on the binding fail from their next use."""
        return Response(SecretBindingSerializer(revoke_secret_binding(pk, by=self.caller)).data)


urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/secrets/", SecretViewSet.as_route("list", "set")),
    path("projects/<slug:slug>/secrets/<str:name>/", SecretViewSet.as_route("destroy")),
    path("secret-bindings/", SecretBindingViewSet.as_route("list", "create")),
    path("secret-bindings/<int:pk>/revoke/", SecretBindingViewSet.as_route("revoke")),
]
