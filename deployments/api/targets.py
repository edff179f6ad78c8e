"""API views for deployment targets and their workload bindings."""

from dataclasses import asdict
from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post, Put
from catalog.errors import InvalidInput, NotFound
from catalog.models import Artifact, Environment
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.remove_binding import remove_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.clients.serving import ServingMode
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.kubernetes.workloads.inference_services import MAX_CANARY_STEPS
from deployments.executors.registry import get_executor_choices, target_fields
from deployments.models import ModelBinding, ReferenceForm, Target, WorkloadBinding
from deployments.targets.model_bindings import MAX_VARIABLE_LENGTH

MAX_INT32 = 2**31 - 1
MAX_REPLICAS = 32767


class BindingSerializer(serializers.Serializer[Any]):
    """A binding of an image to a container, or of a model to a variable or an InferenceService."""

    id = serializers.IntegerField()
    artifact = serializers.CharField(source="artifact_name")
    workload_kind = serializers.CharField()
    workload = serializers.CharField()
    container = serializers.CharField(help_text="Empty for an InferenceService.")
    replicas = serializers.IntegerField(allow_null=True)
    adopt = serializers.BooleanField()
    security_context = serializers.DictField(
        help_text="The container's security context. If empty, the workload's own is kept."
    )
    model_format = serializers.CharField()
    runtime = serializers.CharField()
    service_account = serializers.CharField()
    resources = serializers.DictField()
    serving_mode = serializers.CharField(help_text="For an InferenceService: Standard or Knative.")
    canary_percents = serializers.ListField(child=serializers.IntegerField())
    canary_hold_seconds = serializers.IntegerField()
    env_var = serializers.CharField(
        default="", help_text="The variable that names a model or prompt."
    )
    reference = serializers.CharField(default="", help_text="Empty without `env_var`.")

    def to_representation(self, instance: WorkloadBinding | ModelBinding) -> dict[str, Any]:
        """Give a variable's binding the defaults of the other fields."""
        if isinstance(instance, WorkloadBinding):
            return super().to_representation(instance)
        defaults = asdict(BindingSpec(workload=""))
        return super().to_representation({**defaults, **asdict(instance), "id": instance.pk})


SerializerFields = dict[str, serializers.Field[Any, Any, Any, Any]]


class TargetSerializer(serializers.Serializer[Any]):
    """An environment's deployment target. `revision` is part of the approval statement."""

    def get_fields(self) -> SerializerFields:
        """Return the common fields and the fields of every executor."""
        return {
            "environment": serializers.CharField(source="environment.name"),
            "executor": serializers.ChoiceField(get_executor_choices()),
            **{name: field.in_answer() for name, field in target_fields().items()},
            "timeout_seconds": serializers.IntegerField(),
            "revision": serializers.IntegerField(),
            "bindings": BindingSerializer(many=True, source="get_all_bindings"),
        }


class WantedTargetSerializer(StrictSerializer):
    """The settings of a deployment target. With `cluster` and `namespace`, any executor is watched."""

    def get_fields(self) -> SerializerFields:
        """Return the common fields and the fields of every executor."""
        return {
            "executor": StrictChoiceField(get_executor_choices()),
            **{name: field.in_request() for name, field in target_fields().items()},
            "timeout_seconds": StrictIntegerField(max_value=MAX_INT32, required=False),
        }


class NewBindingSerializer(StrictSerializer):
    """A new binding of an image to a container, or of a model to a variable or an InferenceService."""

    artifact = StrictCharField(max_length=200, help_text="The artifact name.")
    workload = StrictCharField(max_length=63)
    container = StrictCharField(
        max_length=63,
        required=False,
        allow_blank=True,
        help_text="The container name. Required for workloads that run images.",
    )
    env_var = StrictCharField(
        max_length=MAX_VARIABLE_LENGTH,
        required=False,
        allow_blank=True,
        help_text="For a model or prompt, the container's variable that is set to its reference.",
    )
    reference = StrictChoiceField(
        ReferenceForm.choices,
        required=False,
        help_text="What `env_var` is set to. The default is `registry`, such as models:/churn/7.",
    )
    workload_kind = StrictChoiceField(list(WORKLOADS), required=False)
    replicas = StrictIntegerField(
        min_value=0, max_value=MAX_REPLICAS, required=False, allow_null=True
    )
    adopt = serializers.BooleanField(required=False)
    security_context = serializers.DictField(
        required=False,
        help_text=(
            'The container\'s security context in Kubernetes format, such as {"runAsNonRoot": '
            "true}. If omitted, the workload's own is kept."
        ),
    )
    model_format = StrictCharField(
        max_length=40,
        required=False,
        allow_blank=True,
        help_text=(
            "The KServe model format, such as sklearn. If omitted, it is derived from the "
            "model's flavors."
        ),
    )
    runtime = StrictCharField(max_length=63, required=False, allow_blank=True)
    service_account = StrictCharField(
        max_length=63,
        required=False,
        allow_blank=True,
        help_text="The service account whose secrets KServe uses to download the model.",
    )
    resources = serializers.DictField(
        required=False,
        help_text='The model container\'s resources, such as {"limits": {"memory": "4Gi"}}.',
    )
    serving_mode = StrictChoiceField([str(mode) for mode in ServingMode], required=False)
    canary_percents = serializers.ListField(
        child=StrictIntegerField(min_value=1, max_value=99),
        required=False,
        max_length=MAX_CANARY_STEPS,
        help_text="The traffic percentages that a new model receives, in order.",
    )
    canary_hold_seconds = StrictIntegerField(min_value=0, max_value=MAX_INT32, required=False)


class TargetViewSet(BaseViewSet):
    """The deployment target of an environment."""

    tag = "targets"
    serializer_class = TargetSerializer

    @Get("Get an environment's deployment target")
    def read(self, request: Request, slug: str, name: str) -> Response:
        """Includes the bindings. Returns 404 if the environment has no target."""
        return Response(_serialize_target(self.get_environment(slug, name)))

    @Put("Set an environment's deployment target", body=WantedTargetSerializer)
    def set(self, request: Request, slug: str, name: str) -> Response:
        """Keeps the bindings and invalidates the approvals of open change requests.

        Requires `manage_project`.
        """
        environment = self.get_environment(slug, name)
        fields = self.validate_body(WantedTargetSerializer)
        set_target(environment, TargetSpec(**fields), by=self.caller)
        return Response(_serialize_target(environment))


class BindingViewSet(BaseViewSet):
    """The bindings of artifacts to the workloads of a target."""

    tag = "targets"
    operation_prefix = "bindings"
    serializer_class = BindingSerializer

    @Post("Bind an artifact to a workload", body=NewBindingSerializer, status=201)
    def add(self, request: Request, slug: str, name: str) -> Response:
        """Invalidates the approvals of open change requests. Requires `manage_project`."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(NewBindingSerializer)
        artifact = _get_artifact(environment, fields.pop("artifact"))
        binding = add_binding(environment, artifact, BindingSpec(**fields), by=self.caller)
        return Response(BindingSerializer(binding).data, status=201)

    @Delete("Remove a binding", status=204)
    def remove(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """The workload keeps running its current version. Requires `manage_project`."""
        remove_binding(self.get_environment(slug, name), pk, by=self.caller)
        return Response(status=204)


def _serialize_target(environment: Environment) -> Any:
    rows = Target.objects.filter(environment=environment).select_related("environment", "cluster")
    target = rows.prefetch_related("bindings__artifact").first()
    if target is None:
        raise NotFound(f"{environment.name} has no deployment target.")
    return TargetSerializer(target).data


def _get_artifact(environment: Environment, name: str) -> Artifact:
    artifact = Artifact.objects.filter(project=environment.project).named(name).first()
    if artifact is None:
        raise InvalidInput.for_field("artifact", f"The project has no artifact {name!r:.80}.")
    return artifact
