"""API for model findings and environment aliases."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post, Put
from models_registry.actions.resolve_finding import MAX_COMMENT_LENGTH, resolve_model_finding
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import Finding, FindingKind, FindingState
from models_registry.sync.aliases import get_environment_alias


class FindingSerializer(serializers.Serializer[Any]):
    """A change made in MLflow outside Gatehouse."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="model.registry.project.slug")
    model = serializers.CharField(source="model.name")
    model_id = serializers.IntegerField()
    version = serializers.IntegerField(source="version.number", allow_null=True, default=None)
    environment = serializers.CharField(source="environment.name", allow_null=True, default=None)
    kind = serializers.ChoiceField(FindingKind.choices)
    sentence = serializers.CharField()
    state = serializers.ChoiceField(FindingState.choices)
    found_at = serializers.DateTimeField()
    settled_at = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField()


class SettlementSerializer(StrictSerializer):
    """The resolution of a finding."""

    comment = StrictCharField(max_length=MAX_COMMENT_LENGTH)


class AliasSerializer(serializers.Serializer[Any]):
    """The alias that is set in MLflow when a model version was verified in the environment."""

    environment = serializers.CharField()
    alias = serializers.CharField(help_text="Empty if no alias is set.")


class WantedAliasSerializer(StrictSerializer):
    """The alias to use. An empty string disables the alias."""

    alias = StrictCharField(max_length=100, allow_blank=True)


class FindingFilter(filters.FilterSet):
    """Filters for model findings."""

    kind = filters.MultipleChoiceFilter(choices=FindingKind.choices)
    state = filters.ChoiceFilter(choices=FindingState.choices)
    model = filters.CharFilter("model__name")
    environment = filters.CharFilter("environment__name", "now_or_formerly")


class ModelFindingViewSet(BaseViewSet):
    """The findings on the models of a project."""

    tag = "model findings"
    serializer_class = FindingSerializer
    filterset_class = FindingFilter

    @Get("List model findings")
    def list(self, request: Request, slug: str) -> Response:
        """Returns changes made in MLflow outside Gatehouse, newest first."""
        rows = Finding.objects.filter(model__registry__project=self.get_project(slug))
        related = rows.select_related("model__registry__project", "version", "environment")
        return self.list_response(related, FindingSerializer)

    @Post("Resolve a finding", name="model_findings_settle", body=SettlementSerializer)
    def resolve(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. Does not undo the change in MLflow."""
        visible = Finding.objects.for_models().visible_to(self.caller).filter(pk=pk)
        finding = get_or_not_found(visible, f"no model finding {pk}")
        resolved = resolve_model_finding(
            finding, **self.validate_body(SettlementSerializer), by=self.caller
        )
        return Response(FindingSerializer(resolved).data)


class ModelAliasViewSet(BaseViewSet):
    """The model alias of an environment."""

    tag = "model registries"
    operation_prefix = "model_alias"
    serializer_class = AliasSerializer

    @Get("Get an environment's model alias")
    def read(self, request: Request, slug: str, name: str) -> Response:
        """Returns the configured alias or the default."""
        environment = self.get_environment(slug, name)
        return Response(
            {"environment": environment.name, "alias": get_environment_alias(environment)}
        )

    @Put("Set an environment's model alias", body=WantedAliasSerializer)
    def choose(self, request: Request, slug: str, name: str) -> Response:
        """Requires ``manage_project``. Aliases already set in MLflow are unchanged."""
        environment = self.get_environment(slug, name)
        chosen = set_environment_alias(
            environment, **self.validate_body(WantedAliasSerializer), by=self.caller
        )
        return Response({"environment": environment.name, "alias": chosen.alias})
