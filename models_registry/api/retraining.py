"""API for retraining triggers and requests."""

from typing import Any

from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import Choice, StrictSerializer, Text, Whole
from catalog.models import TokenScope as Scope
from models_registry.actions.clear_retraining import clear_retraining
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import (
    FIELDS,
    LONGEST_VALUE,
    TriggerSpec,
    change_trigger,
    create_trigger,
)
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.errors import TriggerUnfit
from models_registry.models import (
    Origin,
    RegisteredModel,
    RetrainingRequest,
    RetrainingTrigger,
    TriggerKind,
)
from models_registry.models.retraining import RetrainingQuerySet
from models_registry.retraining_rules import LONGEST_TEXT
from models_registry.states import RetrainingState

_LARGEST = 2**31 - 1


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

    kind = Choice(TriggerKind.choices, required=False)
    address = Text(max_length=500, required=False)
    ref = Text(max_length=200, required=False, allow_blank=True, help_text="Branch or tag.")
    secret = Text(max_length=100, required=False)
    parameters = serializers.DictField(child=Text(max_length=LONGEST_VALUE), required=False)
    cooldown_seconds = Whole(min_value=0, max_value=_LARGEST, required=False)
    timeout_seconds = Whole(max_value=_LARGEST, required=False)
    is_active = serializers.BooleanField(required=False)


class NewTriggerSerializer(TriggerChangeSerializer):
    """A new trigger. Omit ``model`` to create the project's default trigger."""

    model = Whole(required=False, allow_null=True, help_text="The model ID.")
    kind = Choice(TriggerKind.choices)
    address = Text(max_length=500)
    secret = Text(max_length=100)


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

    reason = Text(max_length=LONGEST_TEXT)
    override = Text(
        max_length=LONGEST_TEXT,
        required=False,
        allow_blank=True,
        help_text="The reason for overriding the cooldown. Requires manage_project.",
    )
    origin = Choice(
        [Origin.MONITOR.value],
        required=False,
        help_text="Set by a service account that acts for a monitor.",
    )


class RetrainingWithdrawalSerializer(StrictSerializer):
    """The reason for withdrawing a request."""

    comment = Text(max_length=LONGEST_TEXT)


class ClearingSerializer(StrictSerializer):
    """The result of manually checking whether a run started."""

    has_begun = serializers.BooleanField()
    comment = Text(max_length=LONGEST_TEXT)


class RetrainingFilter(filters.FilterSet):
    """Filters for retraining requests."""

    state = filters.MultipleChoiceFilter(choices=RetrainingState.choices)
    origin = filters.ChoiceFilter(choices=Origin.choices)
    model = filters.CharFilter("model__name")


class TriggersView(Endpoint):
    """``projects/{slug}/retraining-triggers/``."""

    queryset = RetrainingTrigger.objects.none()
    required_scope = Scope.ADMIN

    @call(
        "retraining",
        "List a project's retraining triggers",
        name="retraining_triggers_list",
        answer=TriggerSerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Returns the project's default trigger and the triggers of individual models."""
        rows = RetrainingTrigger.objects.filter(project=self.project(slug))
        return self.listed(rows.select_related("project", "model"), TriggerSerializer)

    @call(
        "retraining",
        "Create a retraining trigger",
        name="retraining_triggers_create",
        body=NewTriggerSerializer,
        answer=TriggerSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Requires ``manage_project``."""
        project = self.project(slug)
        fields = self.body(NewTriggerSerializer)
        model = self._model(fields.pop("model", None))
        trigger = create_trigger(project, model, TriggerSpec(**fields), by=self.caller)
        return Response(TriggerSerializer(trigger).data, status=201)

    def _model(self, pk: int | None) -> RegisteredModel | None:
        if pk is None:
            return None
        visible = RegisteredModel.objects.visible_to(self.caller).select_related("registry")
        model = visible.filter(pk=pk).first()
        if model is None:
            raise TriggerUnfit.of(
                "model", f"Model {pk} does not exist, or you do not have access to it."
            )
        return model


class TriggerView(Endpoint):
    """``retraining-triggers/{id}/``."""

    required_scope = Scope.ADMIN

    @call(
        "retraining",
        "Get a retraining trigger",
        name="retraining_triggers_read",
        answer=TriggerSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Does not include the secret's value, which Gatehouse does not store."""
        return Response(TriggerSerializer(self._visible(pk)).data)

    @call(
        "retraining",
        "Update a retraining trigger",
        name="retraining_triggers_change",
        body=TriggerChangeSerializer,
        answer=TriggerSerializer,
        scope=Scope.ADMIN,
    )
    def patch(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project``. ``is_active: false`` disables the trigger. Open requests continue."""
        trigger = self._visible(pk)
        current = {name: getattr(trigger, name) for name in FIELDS}
        changes = self.body(TriggerChangeSerializer, partial=True)
        change_trigger(trigger, TriggerSpec(**{**current, **changes}), by=self.caller)
        return Response(TriggerSerializer(self._visible(pk)).data)

    def _visible(self, pk: int) -> RetrainingTrigger:
        rows = RetrainingTrigger.objects.visible_to(self.caller).select_related("project", "model")
        return one(rows.filter(pk=pk), f"no retraining trigger {pk}")


class RetrainingsView(Endpoint):
    """``projects/{slug}/retraining-requests/``."""

    queryset = RetrainingRequest.objects.none()
    filterset_class = RetrainingFilter

    @call(
        "retraining",
        "List a project's retraining requests",
        name="retraining_requests_list",
        answer=RetrainingSerializer(many=True),
    )
    def get(self, request: Request, slug: str) -> Response:
        """Newest first."""
        rows = RetrainingRequest.objects.filter(model__registry__project=self.project(slug))
        return self.listed(with_relations(rows), RetrainingSerializer)


class ModelRetrainingsView(Endpoint):
    """``models/{id}/retraining-requests/``."""

    required_scope = Scope.ARTIFACTS
    http_method_names = ["post", "options"]

    @call(
        "retraining",
        "Request retraining of a model",
        name="retraining_requests_create",
        body=NewRetrainingSerializer,
        answer=RetrainingSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``register_artifact`` or ``manage_project``.

        A model can have one open request, followed by a cooldown.
        """
        visible = RegisteredModel.objects.visible_to(self.caller).filter(pk=pk)
        model = one(visible.select_related("registry__project"), f"no model {pk}")
        fields = self.body(NewRetrainingSerializer)
        for_monitor = fields.pop("origin", None) is not None
        retraining = request_retraining(model, **fields, for_monitor=for_monitor, by=self.caller)
        return Response(RetrainingSerializer(retraining).data, status=201)


class RetrainingView(Endpoint):
    """``retraining-requests/{id}/``."""

    @call(
        "retraining",
        "Get a retraining request",
        name="retraining_requests_read",
        answer=RetrainingSerializer,
    )
    def get(self, request: Request, pk: int) -> Response:
        """Includes the status of the run."""
        return Response(RetrainingSerializer(self._visible(pk)).data)

    def _visible(self, pk: int) -> RetrainingRequest:
        rows = RetrainingRequest.objects.visible_to(self.caller).filter(pk=pk)
        return one(with_relations(rows), f"no retraining request {pk}")


class WithdrawView(RetrainingView):
    """``retraining-requests/{id}/withdraw/``."""

    required_scope = Scope.ARTIFACTS
    http_method_names = ["post", "options"]

    @call(
        "retraining",
        "Withdraw a retraining request",
        name="retraining_requests_withdraw",
        body=RetrainingWithdrawalSerializer,
        answer=RetrainingSerializer,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``manage_project`` unless you are the requester. A run that already started continues."""
        withdraw_retraining(
            self._visible(pk), **self.body(RetrainingWithdrawalSerializer), by=self.caller
        )
        return Response(RetrainingSerializer(self._visible(pk)).data)


class ClearView(RetrainingView):
    """``retraining-requests/{id}/clear/``."""

    required_scope = Scope.ARTIFACTS
    http_method_names = ["post", "options"]

    @call(
        "retraining",
        "Report whether a training run started",
        name="retraining_requests_clear",
        body=ClearingSerializer,
        answer=RetrainingSerializer,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """For a request in state ``unclear``. Requires ``register_artifact`` or ``manage_project``."""
        clear_retraining(self._visible(pk), **self.body(ClearingSerializer), by=self.caller)
        return Response(RetrainingSerializer(self._visible(pk)).data)


def with_relations(rows: RetrainingQuerySet) -> RetrainingQuerySet:
    """Select the related rows that the serializer reads."""
    return rows.select_related("model__registry__project", "trigger", "requested_by", "version")
