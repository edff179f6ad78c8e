"""Baseline policies."""

from typing import Any, Final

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
from catalog.api.viewsets import BaseViewSet, Delete, Get, Post
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.models.project import RiskTier, Tier
from catalog.permissions import GlobalPermission, require_global_permission
from releases.actions.activate_baseline import activate_baseline
from releases.actions.remove_baseline import remove_baseline
from releases.api.activation_warnings import WARNINGS_HELP, add_warnings_to_proposal
from releases.api.policies import find_version
from releases.approvals.blocking_authors import get_baseline_warnings
from releases.models import BaselinePolicy
from releases.policy.baselines.proposal import build_baseline_proposal
from releases.policy.baselines.scope import BaselineVisibility
from releases.simulation.baseline_replay import replay_baseline

MAX_PROJECTS: Final = 1000
_SCOPE_HELP: Final = "An empty list selects all. If omitted, an active baseline keeps its value."


class BaselineSerializer(serializers.Serializer[Any]):
    """An active baseline. It applies to environments that match all three lists; empty means all."""

    id = serializers.IntegerField(help_text="Changes with every activation.")
    policy = serializers.CharField(source="policy_version.policy.name")
    version = serializers.IntegerField(source="policy_version.number")
    digest = serializers.CharField(source="policy_version.digest")
    tiers = serializers.ListField(child=serializers.CharField())
    risk_tiers = serializers.ListField(child=serializers.CharField())
    projects = serializers.ListField(child=serializers.CharField(), source="visible_projects.slugs")
    hidden_projects = serializers.IntegerField(
        source="visible_projects.hidden",
        help_text="How many more projects it names that you cannot see.",
    )
    require_protection = serializers.BooleanField()
    only_matching_rules = serializers.BooleanField()
    activated_by = serializers.CharField(source="activated_by.username")
    activated_at = serializers.DateTimeField()


class ActivatedBaselineSerializer(BaselineSerializer):
    """The baseline that is now active."""

    warnings = serializers.ListField(child=serializers.CharField(), help_text=WARNINGS_HELP)


class BaselineSettingsSerializer(StrictSerializer):
    """A version of the policy and the environments it applies to."""

    version = StrictIntegerField(max_value=2**31 - 1)
    tiers = serializers.ListField(
        child=StrictChoiceField(Tier.choices), required=False, help_text=_SCOPE_HELP
    )
    risk_tiers = serializers.ListField(
        child=StrictChoiceField(RiskTier.choices), required=False, help_text=_SCOPE_HELP
    )
    projects = serializers.ListField(
        child=StrictCharField(max_length=63),
        max_length=MAX_PROJECTS,
        required=False,
        help_text=f"Project slugs. {_SCOPE_HELP}",
    )
    require_protection = serializers.BooleanField(
        required=False, help_text="Protect every environment in scope."
    )
    only_matching_rules = serializers.BooleanField(
        required=False,
        help_text="Apply a rule with `when` only if it matches, and leave cross review to each project. "
        "If omitted, it is off for a new baseline, and an active one keeps its value.",
    )


class NewBaselineSerializer(BaselineSettingsSerializer):
    """A baseline to activate."""

    policy = StrictCharField(max_length=63)


class ReplayedRequestSerializer(serializers.Serializer[Any]):
    """A past change request whose outcome would have been different or cannot be determined."""

    change_request = serializers.IntegerField(source="number")
    release = serializers.CharField()
    reason = serializers.CharField(source="why")


class ReplayedEnvironmentSerializer(serializers.Serializer[Any]):
    """The replay of one environment."""

    project = serializers.CharField(source="environment.project.slug")
    environment = serializers.CharField(source="environment.name")
    change_requests = serializers.IntegerField(source="replay.total")
    blocked = ReplayedRequestSerializer(many=True, source="replay.blocked")
    unblocked = ReplayedRequestSerializer(many=True, source="replay.freed")
    too_few_approvers = ReplayedRequestSerializer(many=True, source="replay.unsignable")
    undetermined = ReplayedRequestSerializer(many=True, source="replay.open")


class BaselineReplaySerializer(serializers.Serializer[Any]):
    """What a baseline would have done to the change requests of the last 90 days."""

    in_scope = serializers.IntegerField(help_text="Environments in scope that you can see.")
    hidden = serializers.IntegerField(help_text="Environments in scope that you cannot see.")
    skipped = serializers.IntegerField(help_text="Environments left out because of the size limit.")
    results = ReplayedEnvironmentSerializer(many=True)
    warnings = serializers.ListField(child=serializers.CharField(), help_text=WARNINGS_HELP)


class BaselineViewSet(BaseViewSet):
    """The baseline policies of the organization."""

    tag = "policies"
    operation_prefix = "baseline_policies"
    serializer_class = BaselineSerializer

    @Get("List the active baseline policies")
    def list(self, request: Request) -> Response:
        """Projects that you cannot see are counted, not named."""
        visibility = BaselineVisibility(self.caller)
        rows = self.paginate_queryset(visibility.baselines()) or []
        return self.get_paginated_response(
            BaselineSerializer([visibility.annotate(row) for row in rows], many=True).data
        )

    @Post(
        "Activate a baseline policy, or roll out a new version of one",
        body=NewBaselineSerializer,
        response=ActivatedBaselineSerializer,
        status=201,
    )
    def activate(self, request: Request) -> Response:
        """Requires ``edit_policies``. Replaces the policy's active baseline, if it has one."""
        require_global_permission(GlobalPermission.EDIT_POLICIES, self.caller)
        params = _resolve_projects(self.validate_body(NewBaselineSerializer), self.caller)
        version = find_version(params.pop("policy"), params.pop("version"), self.caller)
        proposed = build_baseline_proposal(version, **params, by=self.caller).proposed
        warnings = get_baseline_warnings(proposed, self.caller)
        with add_warnings_to_proposal(warnings):
            baseline = activate_baseline(version, **params, by=self.caller)
        visible = BaselineVisibility(self.caller).annotate(baseline)
        return Response({**BaselineSerializer(visible).data, "warnings": warnings}, status=201)

    @Get("Get a baseline policy")
    def read(self, request: Request, name: str) -> Response:
        """Returns 404 if the policy is not an active baseline."""
        return Response(BaselineSerializer(self._get_baseline(name)).data)

    @Delete("Remove a baseline policy", status=202)
    def remove(self, request: Request, name: str) -> Response:
        """Requires ``edit_policies`` and always needs approval from a second person."""
        require_global_permission(GlobalPermission.EDIT_POLICIES, self.caller)
        remove_baseline(self._get_baseline(name).policy, by=self.caller)
        return Response(status=204)

    @Post(
        "Replay past change requests against a proposed baseline",
        body=BaselineSettingsSerializer,
        response=BaselineReplaySerializer,
    )
    def replay(self, request: Request, name: str) -> Response:
        """Requires ``edit_policies``. Accepts drafts and changes nothing."""
        require_global_permission(GlobalPermission.EDIT_POLICIES, self.caller)
        params = _resolve_projects(self.validate_body(BaselineSettingsSerializer), self.caller)
        proposal = build_baseline_proposal(
            find_version(name, params.pop("version"), self.caller), **params, by=self.caller
        )
        report = replay_baseline(proposal.proposed, by=self.caller)
        return Response(BaselineReplaySerializer(report).data)

    def _get_baseline(self, name: str) -> BaselinePolicy:
        visibility = BaselineVisibility(self.caller)
        rows = visibility.baselines().filter(policy__name=name)
        return visibility.annotate(get_or_not_found(rows, f"no baseline policy {name}"))


def _resolve_projects(params: dict[str, Any], user: User) -> dict[str, Any]:
    if "projects" not in params:
        return params
    projects = list(Project.objects.visible_to(user).filter(slug__in=params["projects"]))
    if missing := set(params["projects"]) - {project.slug for project in projects}:
        raise InvalidInput.for_field(
            "projects", f"The project {min(missing)!r} does not exist, or you cannot see it."
        )
    return params | {"projects": projects}
