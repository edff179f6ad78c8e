"""API views for deployment targets and their workload bindings."""

from typing import Any

from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint
from catalog.api.strict import Choice, StrictSerializer, Text, Whole
from catalog.errors import InvalidInput, NotFound
from catalog.models import Artifact, Environment
from catalog.models import TokenScope as Scope
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.remove_binding import remove_binding
from deployments.actions.set_target import TargetSpec, set_target
from deployments.clients.serving import ServingMode
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.kubernetes.workloads.inference_services import MOST_PARTS
from deployments.executors.registry import choices, target_fields
from deployments.models import Target

LARGEST = 2**31 - 1
MOST_REPLICAS = 32767


class BindingSerializer(serializers.Serializer[Any]):
    """A binding of an image to a container, or of a model to an InferenceService."""

    id = serializers.IntegerField()
    artifact = serializers.CharField(source="artifact.name")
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
    serving_mode = serializers.CharField(help_text="For an InferenceService: Standard or Knative.")
    canary_percents = serializers.ListField(child=serializers.IntegerField())
    canary_hold_seconds = serializers.IntegerField()


Fields = dict[str, serializers.Field[Any, Any, Any, Any]]


class TargetSerializer(serializers.Serializer[Any]):
    """An environment's deployment target. `revision` is part of the approval statement."""

    def get_fields(self) -> Fields:
        """Return the common fields and the fields of every executor."""
        return {
            "environment": serializers.CharField(source="environment.name"),
            "executor": serializers.ChoiceField(choices()),
            **{name: field.in_answer() for name, field in target_fields().items()},
            "timeout_seconds": serializers.IntegerField(),
            "revision": serializers.IntegerField(),
            "bindings": BindingSerializer(many=True),
        }


class WantedTargetSerializer(StrictSerializer):
    """The settings of a deployment target: a cluster and namespace, a webhook, or manual deployment."""

    def get_fields(self) -> Fields:
        """Return the common fields and the fields of every executor."""
        return {
            "executor": Choice(choices()),
            **{name: field.in_request() for name, field in target_fields().items()},
            "timeout_seconds": Whole(max_value=LARGEST, required=False),
        }


class NewBindingSerializer(StrictSerializer):
    """A new binding of an image to a container, or of a model to an InferenceService."""

    artifact = Text(max_length=200, help_text="The artifact name.")
    workload = Text(max_length=63)
    container = Text(
        max_length=63,
        required=False,
        allow_blank=True,
        help_text="The container name. Required for workloads that run images.",
    )
    workload_kind = Choice(list(WORKLOADS), required=False)
    replicas = Whole(min_value=0, max_value=MOST_REPLICAS, required=False, allow_null=True)
    adopt = serializers.BooleanField(required=False)
    security_context = serializers.DictField(
        required=False,
        help_text=(
            'The container\'s security context in Kubernetes format, such as {"runAsNonRoot": '
            "true}. If omitted, the workload's own is kept."
        ),
    )
    model_format = Text(
        max_length=40,
        required=False,
        allow_blank=True,
        help_text=(
            "The KServe model format, such as sklearn. If omitted, it is derived from the "
            "model's flavors."
        ),
    )
    runtime = Text(max_length=63, required=False, allow_blank=True)
    serving_mode = Choice([str(mode) for mode in ServingMode], required=False)
    canary_percents = serializers.ListField(
        child=Whole(min_value=1, max_value=99),
        required=False,
        max_length=MOST_PARTS,
        help_text="The traffic percentages that a new model receives, in order.",
    )
    canary_hold_seconds = Whole(min_value=0, max_value=LARGEST, required=False)


class TargetView(Endpoint):
    """``projects/{slug}/environments/{name}/target/``."""

    required_scope = Scope.ADMIN

    @call(
        "targets",
        "Get an environment's deployment target",
        name="targets_read",
        answer=TargetSerializer,
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """Includes the bindings. Returns 404 if the environment has no target."""
        return Response(_shown(self.environment(slug, name)))

    @call(
        "targets",
        "Set an environment's deployment target",
        name="targets_set",
        body=WantedTargetSerializer,
        answer=TargetSerializer,
        scope=Scope.ADMIN,
    )
    def put(self, request: Request, slug: str, name: str) -> Response:
        """Keeps the bindings and invalidates the approvals of open change requests.

        Requires `manage_project`.
        """
        environment = self.environment(slug, name)
        fields = self.body(WantedTargetSerializer)
        set_target(environment, TargetSpec(**fields), by=self.caller)
        return Response(_shown(environment))


class BindingsView(Endpoint):
    """``projects/{slug}/environments/{name}/target/bindings/``."""

    required_scope = Scope.ADMIN

    @call(
        "targets",
        "Bind an artifact to a workload",
        name="bindings_add",
        body=NewBindingSerializer,
        answer=BindingSerializer,
        status=201,
        scope=Scope.ADMIN,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Invalidates the approvals of open change requests. Requires `manage_project`."""
        environment = self.environment(slug, name)
        fields = self.body(NewBindingSerializer)
        artifact = _artifact(environment, fields.pop("artifact"))
        binding = add_binding(environment, artifact, BindingSpec(**fields), by=self.caller)
        return Response(BindingSerializer(binding).data, status=201)


class BindingView(Endpoint):
    """``projects/{slug}/environments/{name}/target/bindings/{id}/``."""

    required_scope = Scope.ADMIN

    @call("targets", "Remove a binding", name="bindings_remove", status=204, scope=Scope.ADMIN)
    def delete(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """The workload keeps running its current version. Requires `manage_project`."""
        remove_binding(self.environment(slug, name), pk, by=self.caller)
        return Response(status=204)


def _shown(environment: Environment) -> Any:
    rows = Target.objects.filter(environment=environment).select_related("environment", "cluster")
    target = rows.prefetch_related("bindings__artifact").first()
    if target is None:
        raise NotFound(f"{environment.name} has no deployment target.")
    return TargetSerializer(target).data


def _artifact(environment: Environment, name: str) -> Artifact:
    artifact = Artifact.objects.filter(project=environment.project, name=name).first()
    if artifact is None:
        raise InvalidInput.of("artifact", f"The project has no artifact {name!r:.80}.")
    return artifact
