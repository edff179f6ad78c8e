"""Load the stored configuration, and describe it in the terms of the file."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Final

from django.db.models import Q

from catalog.models import (
    Artifact,
    Environment,
    Membership,
    OciRegistry,
    Project,
    Role,
    ServiceAccount,
    User,
)
from catalog.secrets.models import StoredSecret
from common.secret_names import mask_name
from deployments.actions.add_binding import BindingSpec
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.models import ModelBinding, Target, WorkloadBinding
from deployments.trains.models import TrainTemplate
from integrations.git_providers.models import Repository
from integrations.monitoring.models import MonitoringRule
from models_registry.models import RegisteredModel, Registry
from releases.models import ModelSubscription, PolicyActivation, PolicyVersion

REGISTRY_SETTINGS: Final = ("url", "username", "secret")
MODEL_REGISTRY_SETTINGS: Final = (
    "tracking_url",
    "endpoint_url",
    "workspace",
    "name_pattern",
    "credentials",
    "webhook_secret",
    "is_active",
)
PROJECT_SETTINGS: Final = ("name", "description", "risk_tier")
ENVIRONMENT_SETTINGS: Final = ("tier", "protected", "auto_promote", "report_only")


@dataclass
class ProjectState:
    """The objects of one project. ``targets``, ``policies`` and ``monitoring_rules`` are by environment ID.

    ``secrets`` has the hosts of each stored secret by name. ``models`` has the imported models by
    artifact name, and ``subscriptions`` those of their automatic requests that are turned on.
    """

    project: Project
    environments: list[Environment] = field(default_factory=list)
    targets: dict[int, Target] = field(default_factory=dict)
    policies: dict[int, PolicyVersion] = field(default_factory=dict)
    monitoring_rules: dict[int, list[MonitoringRule]] = field(default_factory=dict)
    artifacts: dict[str, Artifact] = field(default_factory=dict)
    service_accounts: dict[str, ServiceAccount] = field(default_factory=dict)
    secrets: dict[str, list[str]] = field(default_factory=dict)
    repositories: list[Repository] = field(default_factory=list)
    registries: list[OciRegistry] = field(default_factory=list)
    model_registries: dict[str, Registry] = field(default_factory=dict)
    models: dict[str, RegisteredModel] = field(default_factory=dict)
    subscriptions: dict[str, ModelSubscription] = field(default_factory=dict)
    memberships: list[Membership] = field(default_factory=list)

    def resolve_artifact_name(self, name: str) -> str:
        """Return the artifact's own name if this is its name in a model registry."""
        matches = (row.name for row in self.artifacts.values() if row.display_name == name)
        return name if name in self.artifacts else next(matches, name)

    def find_environment(self, name: str) -> Environment | None:
        """Return the environment that has or had the name."""
        return next((row for row in self.environments if name in row.names), None)


def load_projects(projects: Iterable[Project]) -> dict[str, ProjectState]:
    """Return the state of each project by slug, in a constant number of queries."""
    states = {project.pk: ProjectState(project) for project in projects}
    environments = Environment.objects.filter(project__in=states)
    for environment in environments.select_related("enforcement").order_by("position"):
        environment.project = states[environment.project_id].project
        states[environment.project_id].environments.append(environment)
    targets = Target.objects.filter(environment__project__in=states)
    for target in targets.select_related(
        "environment", "cluster", "reconciler_cluster"
    ).prefetch_related("bindings__artifact"):
        states[target.environment.project_id].targets[target.environment_id] = target
    active = PolicyActivation.objects.filter(environment__project__in=states, ended_at=None)
    for row in active.select_related("environment", "policy_version__policy"):
        states[row.environment.project_id].policies[row.environment_id] = row.policy_version
    _add_monitoring_rules(states)
    _add_artifacts(states)
    accounts = ServiceAccount.objects.filter(project__in=states, user__is_active=True)
    for account in accounts.select_related("user"):
        states[account.project_id].service_accounts[account.user.username] = account
    secrets = StoredSecret.objects.active().filter(project__in=states)
    for project_id, name, hosts in secrets.values_list("project", "name", "hosts"):
        states[project_id].secrets[name] = hosts
    _add_connections(states)
    for membership in load_memberships(states):
        states[membership.project_id].memberships.append(membership)
    return {state.project.slug: state for state in states.values()}


def _add_artifacts(states: dict[int, ProjectState]) -> None:
    artifacts = Artifact.objects.filter(project__in=states)
    for artifact in artifacts.select_related("registered_model__subscription"):
        state = states[artifact.project_id]
        state.artifacts[artifact.name] = artifact
        model = getattr(artifact, "registered_model", None)
        if model is None:
            continue
        state.models[artifact.name] = model
        subscription = getattr(model, "subscription", None)
        if subscription and subscription.is_active:
            state.subscriptions[artifact.name] = subscription


def _add_connections(states: dict[int, ProjectState]) -> None:
    for repository in Repository.objects.active().filter(project__in=states).order_by("address"):
        states[repository.project_id].repositories.append(repository)
    for registry in OciRegistry.objects.active().filter(project__in=states).order_by("url"):
        states[registry.project_id].registries.append(registry)
    for row in Registry.objects.filter(project__in=states).order_by("name"):
        states[row.project_id].model_registries[row.name] = row


def _add_monitoring_rules(states: dict[int, ProjectState]) -> None:
    rules = MonitoringRule.objects.active().filter(environment__project__in=states)
    for rule in rules.select_related("artifact").order_by("name"):
        by_environment = states[rule.artifact.project_id].monitoring_rules
        by_environment.setdefault(rule.environment_id, []).append(rule)


def load_memberships(project_ids: Iterable[int]) -> list[Membership]:
    """Return the memberships that a file manages.

    That excludes the temporary roles of delegates, and the roles of deactivated accounts or in
    retired environments only, which grant nothing and could not be assigned again.
    """
    rows = (
        Membership.objects.active()
        .filter(Q(user=None) | Q(user__is_active=True), project__in=project_ids, as_deputy=None)
        .select_related("user", "team", "role")
        .prefetch_related("environments")
        .order_by("role__slug", "team__slug", "user__username")
    )
    return [row for row in rows if not row.environments.all() or _get_environment_names(row)]


def load_train_templates(user: User) -> dict[TrainTemplate, dict[str, Any]]:
    """Return the visible templates with their descriptions, except those with a retired environment."""
    templates = list(TrainTemplate.objects.visible_to(user).order_by("name", "pk"))
    ids = {pk for template in templates for pk in template.environment_ids}
    in_use = Environment.objects.in_use().select_related("project").in_bulk(ids)
    return {
        template: {
            "name": template.name,
            "stages": [
                describe_stage([in_use[pk] for pk in stage["environments"]], stage["bake_seconds"])
                for stage in template.stages
            ],
        }
        for template in templates
        if in_use.keys() >= set(template.environment_ids)
    }


def describe_stage(environments: Iterable[Environment], bake_seconds: int) -> dict[str, Any]:
    names = sorted(f"{environment.project.slug}/{environment.name}" for environment in environments)
    return {"environments": names, "bake_seconds": bake_seconds}


def describe(row: object, names: Iterable[str]) -> dict[str, Any]:
    """Return the named attributes."""
    return {name: getattr(row, name) for name in names}


def without_empty(values: dict[str, Any]) -> dict[str, Any]:
    """Return the values that are set."""
    return {key: value for key, value in values.items() if value not in (None, "", [], {})}


def describe_repository(repository: Repository) -> dict[str, Any]:
    return describe(repository, ("address", "forge", "gitlab_url", "tickets")) | {
        "secret": mask_name(repository.secret),
        "release_branches": repository.explicit_branches,
    }


def describe_role(role: Role) -> dict[str, Any]:
    return describe(role, ("title", "description", "permissions"))


def describe_activation(version: PolicyVersion) -> dict[str, Any]:
    return {"name": version.policy.name, "version": version.number}


def describe_membership(membership: Membership) -> dict[str, Any]:
    return without_empty(
        {
            "user": membership.user.username if membership.user else None,
            "team": membership.team.slug if membership.team else None,
            "role": membership.role.slug,
            "environments": _get_environment_names(membership),
            "expires_at": format_time(membership.expires_at),
        }
    )


def describe_binding(
    artifact: str, binding: WorkloadBinding | ModelBinding | BindingSpec
) -> dict[str, Any]:
    """Return the settings that apply to the workload kind and differ from their defaults."""
    kind = WORKLOADS.get(binding.workload_kind)
    names = ["workload", "workload_kind", *(kind.columns if kind else ()), "replicas", "adopt"]
    if getattr(binding, "env_var", ""):
        names = list(ModelBinding.SETTINGS)
    defaults = BindingSpec(workload="", canary_percents=[])
    values = {
        name: value
        for name, value in describe(binding, names).items()
        if value not in (getattr(defaults, name), ())
    }
    return {"artifact": artifact, **values}


def format_time(moment: datetime | None) -> str | None:
    return moment.astimezone(UTC).isoformat().replace("+00:00", "Z") if moment else None


def _get_environment_names(membership: Membership) -> list[str]:
    return sorted(row.name for row in membership.environments.all() if row.retired_at is None)
