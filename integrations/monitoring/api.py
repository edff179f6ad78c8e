"""API endpoints for an environment's monitoring rules."""

from typing import Any

from django.urls import path
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.confirmable import ConfirmableSerializer
from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post, Put
from integrations.monitoring.actions.rules import create_rule, remove_rule, update_rule
from integrations.monitoring.models import (
    MAX_METRIC_LENGTH,
    MAX_NAME_LENGTH,
    MAX_SILENCE_HOURS,
    REACTIONS,
    MonitoringRule,
    ReportKind,
    RuleQuerySet,
    RuleStatus,
)
from integrations.monitoring.spec import RuleSpec
from models_registry.models import Severity
from releases.models.evidence import MAX_REPORT_NAME_LENGTH


class ThresholdField(serializers.FloatField):
    """An optional number that rejects strings and booleans."""

    def __init__(self) -> None:
        super().__init__(required=False, allow_null=True)

    def to_internal_value(self, data: Any) -> float:
        """Validate that the value is a JSON number."""
        if not isinstance(data, int | float) or isinstance(data, bool):
            self.fail("invalid")
        return super().to_internal_value(data)


class MonitoringRuleSettingsSerializer(StrictSerializer):
    """A rule needs a metric with a threshold, a maximum silence, or both."""

    name = StrictCharField(max_length=MAX_NAME_LENGTH)
    artifact = StrictCharField(max_length=200, help_text="The artifact's name.")
    evidence = StrictChoiceField(ReportKind.choices, required=False, help_text="Default: metrics.")
    report = StrictCharField(
        max_length=MAX_REPORT_NAME_LENGTH,
        required=False,
        allow_blank=True,
        help_text="Read only reports with this name.",
    )
    metric = StrictCharField(
        max_length=MAX_METRIC_LENGTH,
        required=False,
        allow_blank=True,
        help_text="Such as auc or drift.share.",
    )
    minimum = ThresholdField()
    maximum = ThresholdField()
    max_silence_hours = StrictIntegerField(
        max_value=MAX_SILENCE_HOURS, required=False, allow_null=True
    )
    severity = StrictChoiceField(Severity.choices, required=False, help_text="Default: high.")
    reaction = StrictChoiceField(REACTIONS, required=False, help_text="Default: finding.")
    open_change_request = serializers.BooleanField(
        required=False, help_text="Submit the retrained version to this environment."
    )


class MonitoringRuleSerializer(ConfirmableSerializer):
    """A rule and the result of its last check."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    artifact = serializers.CharField(source="artifact.name")
    evidence = serializers.ChoiceField(ReportKind.choices)
    report = serializers.CharField()
    metric = serializers.CharField()
    minimum = serializers.FloatField(allow_null=True)
    maximum = serializers.FloatField(allow_null=True)
    max_silence_hours = serializers.IntegerField(allow_null=True)
    severity = serializers.ChoiceField(Severity.choices)
    reaction = serializers.ChoiceField(REACTIONS)
    open_change_request = serializers.BooleanField()
    status = serializers.ChoiceField(RuleStatus.choices)
    message = serializers.CharField()
    checked_at = serializers.DateTimeField(allow_null=True)
    finding = serializers.IntegerField(
        source="open_alert.finding_id",
        allow_null=True,
        default=None,
        help_text="The ID of the unresolved finding.",
    )


class MonitoringRuleViewSet(BaseViewSet):
    """The monitoring rules of an environment."""

    tag = "signals"
    operation_prefix = "monitoring_rules"
    serializer_class = MonitoringRuleSerializer

    @Get("List monitoring rules")
    def list(self, request: Request, slug: str, name: str) -> Response:
        """Includes the result of each rule's last check."""
        return self.list_response(self.get_rules(slug, name), MonitoringRuleSerializer)

    @Post("Create a monitoring rule", body=MonitoringRuleSettingsSerializer, status=201)
    def create(self, request: Request, slug: str, name: str) -> Response:
        """The rule reads the evidence that is uploaded to the deployed version. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        spec = RuleSpec(**self.validate_body(MonitoringRuleSettingsSerializer))
        rule = create_rule(environment, spec, by=self.caller)
        return Response(MonitoringRuleSerializer(rule).data, status=201)

    @Get("Get a monitoring rule")
    def read(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """Includes the result of its last check."""
        return Response(MonitoringRuleSerializer(self.get_rule(slug, name, pk)).data)

    @Put("Replace a monitoring rule", body=MonitoringRuleSettingsSerializer)
    def update(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """Omitted settings return to their defaults. Requires `manage_project`.

        Loosening a rule of a protected environment needs a second user's approval.
        """
        rule = self.get_rule(slug, name, pk)
        spec = RuleSpec(**self.validate_body(MonitoringRuleSettingsSerializer))
        return Response(MonitoringRuleSerializer(update_rule(rule, spec, by=self.caller)).data)

    @Delete("Remove a monitoring rule", status=204)
    def remove(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """Requires `manage_project`, and a second user's approval in a protected environment."""
        remove_rule(self.get_rule(slug, name, pk), by=self.caller)
        return Response(status=204)

    def get_rules(self, slug: str, name: str) -> RuleQuerySet:
        rules = MonitoringRule.objects.active().filter(environment=self.get_environment(slug, name))
        return rules.select_related("artifact", "alert")

    def get_rule(self, slug: str, name: str, pk: int) -> MonitoringRule:
        rules = self.get_rules(slug, name).filter(pk=pk)
        return get_or_not_found(rules, f"no monitoring rule {pk}")


_PATH = "projects/<slug:slug>/environments/<slug:name>/monitoring-rules/"

urlpatterns = [
    path(_PATH, MonitoringRuleViewSet.as_route("list", "create")),
    path(f"{_PATH}<int:pk>/", MonitoringRuleViewSet.as_route("read", "update", "remove")),
]
