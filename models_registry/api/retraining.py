"""API for retraining triggers and requests."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post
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


class TriggerViewSet(BaseViewSet):
    """The retraining triggers of a project."""

    tag = "retraining"
    operation_prefix = "retraining_triggers"
    serializer_class = TriggerSerializer

    @Get("List a project's retraining triggers")
    def list(self, request: Request, slug: str) -> Response:
        """Returns the project's default trigger and the triggers of individual models."""
        rows = RetrainingTrigger.objects.filter(project=self.get_project(slug))
        return self.list_response(rows.select_related("project", "model"), TriggerSerializer)

    @Post("Create a retraining trigger", body=NewTriggerSerializer, status=201)
    def create(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.get_project(slug)
        fields = self.validate_body(NewTriggerSerializer)
        model = self._model(fields.pop("model", None))
        trigger = create_trigger(project, model, TriggerSpec(**fields), by=self.caller)
        return Response(TriggerSerializer(trigger).data, status=201)

    @Get("Get a retraining trigger")
    def read(self, request: Request, pk: int) -> Response:
        """Does not include the secret's value, which Gatehouse does not store."""
        return Response(TriggerSerializer(self._visible(pk)).data)

    @Patch("Update a retraining trigger", body=TriggerChangeSerializer)
    def change(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. ``is_active: false`` disables the trigger. Open requests continue."""
        trigger = self._visible(pk)
        current = {name: getattr(trigger, name) for name in TRIGGER_FIELDS}
        changes = self.validate_body(TriggerChangeSerializer, partial=True)
        update_retraining_trigger(trigger, TriggerSpec(**{**current, **changes}), by=self.caller)
        return Response(TriggerSerializer(self._visible(pk)).data)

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

    def _visible(self, pk: int) -> RetrainingTrigger:
        rows = RetrainingTrigger.objects.visible_to(self.caller).select_related("project", "model")
        return get_or_not_found(rows.filter(pk=pk), f"no retraining trigger {pk}")


class RetrainingViewSet(BaseViewSet):
    """Retraining requests."""

    tag = "retraining"
    operation_prefix = "retraining_requests"
    serializer_class = RetrainingSerializer
    filterset_class = RetrainingFilter

    @Get("List a project's retraining requests")
    def list(self, request: Request, slug: str) -> Response:
        """Newest first."""
        rows = RetrainingRequest.objects.filter(model__registry__project=self.get_project(slug))
        return self.list_response(with_relations(rows), RetrainingSerializer)

    @Post(
        "Request retraining of a model",
        body=NewRetrainingSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def create(self, request: Request, pk: int) -> Response:
        """Requires ``register_artifact`` or ``manage_project``.

        A model can have one open request, followed by a cooldown.
        """
        visible = RegisteredModel.objects.visible_to(self.caller).filter(pk=pk)
        model = get_or_not_found(visible.select_related("registry__project"), f"no model {pk}")
        fields = self.validate_body(NewRetrainingSerializer)
        for_monitor = fields.pop("origin", None) is not None
        retraining = request_retraining(model, **fields, for_monitor=for_monitor, by=self.caller)
        return Response(RetrainingSerializer(retraining).data, status=201)

    @Get("Get a retraining request")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the status of the run."""
        return Response(RetrainingSerializer(self._visible(pk)).data)

    @Post(
        "Withdraw a retraining request", body=RetrainingWithdrawalSerializer, scope=Scope.ARTIFACTS
    )
    def withdraw(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project`` unless you are the requester. A run that already started continues."""
        withdraw_retraining(
            self._visible(pk), **self.validate_body(RetrainingWithdrawalSerializer), by=self.caller
        )
        return Response(RetrainingSerializer(self._visible(pk)).data)

    @Post("Report whether a training run started", body=ClearingSerializer, scope=Scope.ARTIFACTS)
    def clear(self, request: Request, pk: int) -> Response:
        """For a request in state ``unclear``. Requires ``register_artifact`` or ``manage_project``."""
        verify_retraining_start(
            self._visible(pk), **self.validate_body(ClearingSerializer), by=self.caller
        )
        return Response(RetrainingSerializer(self._visible(pk)).data)

    def _visible(self, pk: int) -> RetrainingRequest:
        rows = RetrainingRequest.objects.visible_to(self.caller).filter(pk=pk)
        return get_or_not_found(with_relations(rows), f"no retraining request {pk}")


def with_relations(rows: RetrainingQuerySet) -> RetrainingQuerySet:
    """Select the related rows that the serializer reads."""
    return rows.select_related("model__registry__project", "trigger", "requested_by", "version")
