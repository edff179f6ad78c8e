"""API for policies, their versions and their activation in environments."""

from typing import Any

from django_filters import rest_framework as filters
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.strict import StrictCharField, StrictIntegerField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post, Put
from catalog.errors import InvalidInput, NotFound
from catalog.models import User
from releases.actions.activate_policy import activate_policy
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.api.activation_warnings import WARNINGS_HELP, add_warnings_to_proposal
from releases.approvals.blocking_authors import get_policy_warnings
from releases.models import Policy, PolicyActivation, PolicyVersion
from releases.policy_names.checks import check_names
from releases.policy_names.recent_builds import RecentBuilds


class PolicySerializer(serializers.Serializer[Any]):
    """A named, versioned policy. Without a project, it is shared by all."""

    name = serializers.CharField()
    project = serializers.CharField(source="project.slug", default=None, allow_null=True)
    title = serializers.CharField()
    created_by = serializers.CharField(source="created_by.username")
    created_at = serializers.DateTimeField()


class PolicyVersionSummarySerializer(serializers.Serializer[Any]):
    """A policy version without its document."""

    policy = serializers.CharField(source="policy.name")
    version = serializers.IntegerField(source="number")
    state = serializers.ChoiceField(PolicyVersion.State.choices)
    digest = serializers.CharField()
    created_by = serializers.CharField(source="created_by.username")
    created_at = serializers.DateTimeField()
    published_by = serializers.CharField(
        source="published_by.username", default=None, allow_null=True
    )
    published_at = serializers.DateTimeField(allow_null=True)


class PolicyVersionSerializer(PolicyVersionSummarySerializer):
    """A policy version with its document."""

    document = serializers.DictField()
    warnings = serializers.SerializerMethodField(
        help_text="Names and patterns that match nothing, in the projects that the user can view."
    )

    def get_warnings(self, version: PolicyVersion) -> list[str]:
        builds = RecentBuilds.for_policy(version.policy, self.context["user"])
        return check_names(version.document, builds).warnings


class ActivationSerializer(serializers.Serializer[Any]):
    """The active policy of an environment."""

    environment = serializers.CharField(source="environment.name")
    policy = serializers.CharField(source="policy_version.policy.name")
    version = serializers.IntegerField(source="policy_version.number")
    digest = serializers.CharField(source="policy_version.digest")
    activated_by = serializers.CharField(source="activated_by.username")
    activated_at = serializers.DateTimeField()


class NewActivationSerializer(ActivationSerializer):
    """The policy that is now active."""

    warnings = serializers.ListField(child=serializers.CharField(), help_text=WARNINGS_HELP)


class NewPolicySerializer(StrictSerializer):
    """A policy to create, without versions."""

    name = StrictCharField(max_length=63)
    title = StrictCharField(max_length=100, required=False, allow_blank=True)


@extend_schema_serializer(component_name="WantedPolicy")
class PolicyReferenceSerializer(StrictSerializer):
    """A published policy version, identified by policy name and version number."""

    policy = StrictCharField(max_length=63)
    version = StrictIntegerField(max_value=2**31 - 1)


class PolicyFilter(filters.FilterSet):
    class Meta:
        model = Policy
        fields = ["name"]


class PolicyVersionFilter(filters.FilterSet):
    class Meta:
        model = PolicyVersion
        fields = ["state", "digest"]


class PolicyViewSet(BaseViewSet):
    """Policies, without their documents."""

    tag = "policies"
    serializer_class = PolicySerializer
    filterset_class = PolicyFilter

    @Get("List policies")
    def list(self, request: Request) -> Response:
        """Lists the shared policies, and those of the projects that the user can view."""
        return self.list_response(
            Policy.objects.visible_to(self.caller).select_related("created_by", "project"),
            PolicySerializer,
        )

    @Post("Create a policy", body=NewPolicySerializer, status=201)
    def create(self, request: Request) -> Response:
        """Requires the global permission ``edit_policies``."""
        policy = create_policy(**self.validate_body(NewPolicySerializer), by=self.caller)
        return Response(PolicySerializer(policy).data, status=201)

    @Get("Get a policy")
    def read(self, request: Request, name: str) -> Response:
        """Returns the policy's metadata. The documents belong to its versions."""
        return Response(PolicySerializer(_get_policy(name, self.caller)).data)


class PolicyVersionViewSet(BaseViewSet):
    """The versions of a policy."""

    tag = "policies"
    operation_prefix = "policy_versions"
    serializer_class = PolicyVersionSerializer
    filterset_class = PolicyVersionFilter

    @Get("List the versions of a policy", response=PolicyVersionSummarySerializer(many=True))
    def list(self, request: Request, name: str) -> Response:
        """Sorted newest first. Documents are omitted."""
        rows = _get_policy(name, self.caller).versions.select_related(
            "policy", "created_by", "published_by"
        )
        return self.list_response(rows.defer("document"), PolicyVersionSummarySerializer)

    @Post("Save a document as the draft of the next version", body=OpenApiTypes.OBJECT, status=201)
    def save(self, request: Request, name: str) -> Response:
        """Requires ``edit_policies``, or ``activate_policy`` for a project's own policy.

        Send the document or ``{"document": …}``. Replaces any existing draft.
        """
        policy = _get_policy(name, self.caller)
        version = save_policy_version(
            policy, document=_unwrap_document(request.data), by=self.caller
        )
        return Response(_serialize_version(version, self.caller), status=201)

    @Get("Get a policy version")
    def read(self, request: Request, name: str, number: int) -> Response:
        """Includes the policy document."""
        return Response(_serialize_version(_get_version(name, number, self.caller), self.caller))

    @Post("Publish a policy version")
    def publish(self, request: Request, name: str, number: int) -> Response:
        """Requires the same permission as saving. Makes the version immutable but does not activate it."""
        version = publish_policy(_get_version(name, number, self.caller), by=self.caller)
        return Response(_serialize_version(version, self.caller))


class EnvironmentPolicyViewSet(BaseViewSet):
    """The active policy of an environment."""

    tag = "policies"
    operation_prefix = "environment_policy"
    serializer_class = ActivationSerializer

    @Get("Get an environment's active policy")
    def read(self, request: Request, slug: str, name: str) -> Response:
        """Returns 404 if no policy is active."""
        environment = self.get_environment(slug, name)
        rows = PolicyActivation.objects.filter(environment=environment, ended_at=None)
        activation = rows.select_related(
            "environment", "policy_version__policy", "activated_by"
        ).first()
        if activation is None:
            raise NotFound(f"No policy is active in {slug}/{name}.")
        return Response(ActivationSerializer(activation).data)

    @Put(
        "Activate a policy version in an environment",
        body=PolicyReferenceSerializer,
        response=NewActivationSerializer,
    )
    def activate(self, request: Request, slug: str, name: str) -> Response:
        """Requires ``activate_policy`` in the environment. Open change requests are re-evaluated."""
        environment = self.get_environment(slug, name)
        params = self.validate_body(PolicyReferenceSerializer)
        version = find_version(params["policy"], params["version"], self.caller)
        warnings = get_policy_warnings(environment, version)
        with add_warnings_to_proposal(warnings):
            activation = activate_policy(environment, version, by=self.caller)
        return Response({**ActivationSerializer(activation).data, "warnings": warnings})


def find_version(policy: str, number: int, user: User) -> PolicyVersion:
    """Return the version that a request body names.

    Raises:
        InvalidInput: the policy or the version does not exist.
    """
    versions = PolicyVersion.objects.visible_to(user).filter(policy__name=policy)
    version = versions.filter(number=number).select_related("policy").first()
    if version is None:
        field, value = ("version", number) if versions.exists() else ("policy", policy)
        raise InvalidInput.for_field(field, f"The {field} {value!r:.80} does not exist.")
    return version


def _serialize_version(version: PolicyVersion, user: User) -> Any:
    return PolicyVersionSerializer(version, context={"user": user}).data


def _get_policy(name: str, user: User) -> Policy:
    rows = Policy.objects.visible_to(user).filter(name=name).select_related("created_by")
    return get_or_not_found(rows, f"no policy {name}")


def _get_version(name: str, number: int, user: User) -> PolicyVersion:
    rows = PolicyVersion.objects.visible_to(user).filter(policy__name=name, number=number)
    related = rows.select_related("policy", "created_by", "published_by")
    return get_or_not_found(related, f"no version {number} of policy {name}")


def _unwrap_document(body: Any) -> Any:
    """Return the policy document, unwrapping a ``{"document": …}`` body."""
    if isinstance(body, dict) and list(body) == ["document"]:
        return body["document"]
    return body
