"""API for retraining triggers and requests."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.models import TokenScope as Scope
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import (
    MAX_PARAMETER_LENGTH,
    TRIGGER_FIELDS,
    TriggerSpec,
    create_trigger,
    update_retraining_trigger,
)
from models_registry.actions.verify_retraining_start import verify_retraining_start
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.errors import InvalidTrigger
from models_registry.models import (
    Origin,
    RegisteredModel,
    RetrainingRequest,
    RetrainingTrigger,
    TriggerKind,
)
from models_registry.models.retraining import RetrainingQuerySet
from models_registry.retraining.rules import MAX_TEXT_LENGTH
from models_registry.states import RetrainingState

_MAX_INT32 = 2**31 - 1


class TriggerSerializer(serializers.Serializer[Any]):
    """A trigger that starts retraining. The secret is a mounted file."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    model = serializers.CharField(
        source="model.name",
        default=None,
        allow_null=True,
        help_text="Null for the project's default trigger.",
    )
    model_id = serializers.IntegerField(allow_null=True)
    kind = serializers.ChoiceField(TriggerKind.choices)
    address = serializers.CharField()
    ref = serializers.CharField()
    secret = serializers.CharField(help_text="The name of the secret file.")
    parameters = serializers.DictField(child=serializers.CharField())
    cooldown_seconds = serializers.IntegerField()
    timeout_seconds = serializers.IntegerField()
    is_active = serializers.BooleanField()


class TriggerChangeSerializer(StrictSerializer):
    """The editable fields of a trigger."""

    kind = StrictChoiceField(TriggerKind.choices, required=False)
    address = StrictCharField(max_length=500, required=False)
    ref = StrictCharField(
        max_length=200, required=False, allow_blank=True, help_text="Branch or tag."
    )
    secret = StrictCharField(
        max_length=100,
        required=False,
        allow_blank=True,
        help_text="The name of a secret. On GitHub, empty to use the GitHub App.",
    )
    parameters = serializers.DictField(
        child=StrictCharField(max_length=MAX_PARAMETER_LENGTH), required=False
    )
    cooldown_seconds = StrictIntegerField(min_value=0, max_value=_MAX_INT32, required=False)
    timeout_seconds = StrictIntegerField(max_value=_MAX_INT32, required=False)
    is_active = serializers.BooleanField(required=False)


class NewTriggerSerializer(TriggerChangeSerializer):
    """A new trigger. Omit ``model`` to create the project's default trigger."""

    model = StrictIntegerField(required=False, allow_null=True, help_text="The model ID.")
    kind = StrictChoiceField(TriggerKind.choices)
    address = StrictCharField(max_length=500)


class RetrainingSerializer(serializers.Serializer[Any]):
    """A retraining request and its status."""

    id = serializers.IntegerField()
    own_id = serializers.CharField(
        help_text=(
            "The ID sent to the training tool. Set it as the version's "
            "gatehouse.retraining_request tag in MLflow."
        )
    )
    project = serializers.CharField(source="model.registry.project.slug")
    model = serializers.CharField(source="model.name")
    model_id = serializers.IntegerField()
    state = serializers.ChoiceField(RetrainingState.choices)
    reason = serializers.CharField()
    override = serializers.CharField(help_text="The reason for overriding the cooldown.")
    origin = serializers.ChoiceField(Origin.choices)
    requested_by = serializers.CharField(source="requested_by.username")
    requested_at = serializers.DateTimeField()
    expires_at = serializers.DateTimeField()
    tool = serializers.ChoiceField(TriggerKind.choices, source="trigger.kind")
    triggered_at = serializers.DateTimeField(allow_null=True)
    run_id = serializers.CharField(help_text="The run ID in the training tool.")
    run_url = serializers.CharField()
    sentence = serializers.CharField(help_text="The run's status, or the reason the request ended.")
    version = serializers.IntegerField(source="version.number", default=None, allow_null=True)
    version_id = serializers.IntegerField(allow_null=True)
    ended_at = serializers.DateTimeField(allow_null=True)


class NewRetrainingSerializer(StrictSerializer):
    """A new retraining request."""

    reason = StrictCharField(max_length=MAX_TEXT_LENGTH)
    override = StrictCharField(
        max_length=MAX_TEXT_LENGTH,
        required=False,
        allow_blank=True,
        help_text="The reason for overriding the cooldown. Requires manage_project.",
    )
    origin = StrictChoiceField(
        [Origin.MONITOR.value],
        required=False,
        help_text="Set by a service account that acts for a monitor.",
    )


class RetrainingWithdrawalSerializer(StrictSerializer):
    """The reason for withdrawing a request."""

    comment = StrictCharField(max_length=MAX_TEXT_LENGTH)


class ClearingSerializer(StrictSerializer):
    """The result of manually checking whether a run started."""

    has_begun = serializers.BooleanField()
    comment = StrictCharField(max_length=MAX_TEXT_LENGTH)


class RetrainingFilter(filters.FilterSet):
    """Filters for retraining requests."""

    state = filters.MultipleChoiceFilter(choices=RetrainingState.choices)
    origin = filters.ChoiceFilter(choices=Origin.choices)
    model = filters.CharFilter("model__name")


class TriggersView(BaseApiView):
    """``projects/{slug}/retraining-triggers/``."""

    queryset = RetrainingTrigger.objects.none()
    required_scope = Scope.ADMIN

    @api_operation(
        "retraining",
        "List a project's retraining triggers",
        name="retraining_triggers_list",
        response=TriggerSerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Returns the project's default trigger and the triggers of individual models."""
        rows = RetrainingTrigger.objects.filter(project=self.get_project(slug))
        return self.list_response(rows.select_related("project", "model"), TriggerSerializer)

    @api_operation(
        "retraining",
        "Create a retraining trigger",
        name="retraining_triggers_create",
        body=NewTriggerSerializer,
        response=TriggerSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.get_project(slug)
        fields = self.validate_body(NewTriggerSerializer)
        model = self._model(fields.pop("model", None))
        trigger = create_trigger(project, model, TriggerSpec(**fields), by=self.caller)
        return Response(TriggerSerializer(trigger).data, status=201)

    def _model(self, pk: int | None) -> RegisteredModel | None:
        if pk is None:
            return None
        visible = RegisteredModel.objects.visible_to(self.caller).select_related("registry")
        model = visible.filter(pk=pk).first()
        if model is None:
            raise InvalidTrigger.for_field(
                "model", f"Model {pk} does not exist, or you do not have access to it."
            )
        return model


class TriggerView(BaseApiView):
    """``retraining-triggers/{id}/``."""

    required_scope = Scope.ADMIN

    @api_operation(
        "retraining",
        "Get a retraining trigger",
        name="retraining_triggers_read",
        response=TriggerSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Does not include the secret's value, which Gatehouse does not store."""
        return Response(TriggerSerializer(self._visible(pk)).data)

    @api_operation(
        "retraining",
        "Update a retraining trigger",
        name="retraining_triggers_change",
        body=TriggerChangeSerializer,
        response=TriggerSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. ``is_active: false`` disables the trigger. Open requests continue."""
        trigger = self._visible(pk)
        current = {name: getattr(trigger, name) for name in TRIGGER_FIELDS}
        changes = self.validate_body(TriggerChangeSerializer, partial=True)
        update_retraining_trigger(trigger, TriggerSpec(**{**current, **changes}), by=self.caller)
        return Response(TriggerSerializer(self._visible(pk)).data)

    def _visible(self, pk: int) -> RetrainingTrigger:
        rows = RetrainingTrigger.objects.visible_to(self.caller).select_related("project", "model")
        return get_or_not_found(rows.filter(pk=pk), f"no retraining trigger {pk}")


class RetrainingsView(BaseApiView):
    """``projects/{slug}/retraining-requests/``."""

    queryset = RetrainingRequest.objects.none()
    filterset_class = RetrainingFilter

    @api_operation(
        "retraining",
        "List a project's retraining requests",
        name="retraining_requests_list",
        response=RetrainingSerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Newest first."""
        rows = RetrainingRequest.objects.filter(model__registry__project=self.get_project(slug))
        return self.list_response(with_relations(rows), RetrainingSerializer)


class ModelRetrainingsView(BaseApiView):
    """``models/{id}/retraining-requests/``."""

    required_scope = Scope.ARTIFACTS
    http_method_names = ["post", "options"]

    @api_operation(
        "retraining",
        "Request retraining of a model",
        name="retraining_requests_create",
        body=NewRetrainingSerializer,
        response=RetrainingSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``register_artifact`` or ``manage_project``.

        A model can have one open request, followed by a cooldown.
        """
        visible = RegisteredModel.objects.visible_to(self.caller).filter(pk=pk)
        model = get_or_not_found(visible.select_related("registry__project"), f"no model {pk}")
        fields = self.validate_body(NewRetrainingSerializer)
        for_monitor = fields.pop("origin", None) is not None
        retraining = request_retraining(model, **fields, for_monitor=for_monitor, by=self.caller)
        return Response(RetrainingSerializer(retraining).data, status=201)


class RetrainingView(BaseApiView):
    """``retraining-requests/{id}/``."""

    @api_operation(
        "retraining",
        "Get a retraining request",
        name="retraining_requests_read",
        response=RetrainingSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes the status of the run."""
        return Response(RetrainingSerializer(self._visible(pk)).data)

    def _visible(self, pk: int) -> RetrainingRequest:
        rows = RetrainingRequest.objects.visible_to(self.caller).filter(pk=pk)
        return get_or_not_found(with_relations(rows), f"no retraining request {pk}")


class WithdrawView(RetrainingView):
    """``retraining-requests/{id}/withdraw/``."""

    required_scope = Scope.ARTIFACTS
    http_method_names = ["post", "options"]

    @api_operation(
        "retraining",
        "Withdraw a retraining request",
        name="retraining_requests_withdraw",
        body=RetrainingWithdrawalSerializer,
        response=RetrainingSerializer,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project`` unless you are the requester. A run that already started continues."""
        withdraw_retraining(
            self._visible(pk), **self.validate_body(RetrainingWithdrawalSerializer), by=self.caller
        )
        return Response(RetrainingSerializer(self._visible(pk)).data)


class VerifyRetrainingStartView(RetrainingView):
    """``retraining-requests/{id}/clear/``."""

    required_scope = Scope.ARTIFACTS
    http_method_names = ["post", "options"]

    @api_operation(
        "retraining",
        "Report whether a training run started",
        name="retraining_requests_clear",
        body=ClearingSerializer,
        response=RetrainingSerializer,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """For a request in state ``unclear``. Requires ``register_artifact`` or ``manage_project``."""
        verify_retraining_start(
            self._visible(pk), **self.validate_body(ClearingSerializer), by=self.caller
        )
        return Response(RetrainingSerializer(self._visible(pk)).data)


def with_relations(rows: RetrainingQuerySet) -> RetrainingQuerySet:
    """Select the related rows that the serializer reads."""
    return rows.select_related("model__registry__project", "trigger", "requested_by", "version")
