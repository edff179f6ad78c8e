"""Write the configuration that a user can see as YAML."""

from collections.abc import Collection, Sequence
from typing import Any, Final

import yaml
from django.db.models import Prefetch, Q

from catalog.errors import NotFound
from catalog.models import Environment, Project, Role, Team, User
from catalog.permissions import is_administrator
from deployments.admission.states import Mode
from deployments.admission.status import get_enforcement
from deployments.executors.registry import get_executor
from deployments.protection.targets import describe_target
from integrations.monitoring.spec import RuleSpec
from portal.configuration.credentials import contains_credential, redact
from portal.configuration.schema import SCHEMA
from portal.configuration.source import read_plain_scalar
from portal.configuration.state import (
    ENVIRONMENT_SETTINGS,
    MODEL_REGISTRY_SETTINGS,
    PROJECT_SETTINGS,
    REGISTRY_SETTINGS,
    ProjectState,
    describe,
    describe_activation,
    describe_binding,
    describe_membership,
    describe_repository,
    describe_role,
    load_projects,
    load_train_templates,
    without_empty,
)
from releases.models import Policy, PolicyVersion
from releases.policy.document import Policy as PolicyDocument

_LEADING_KEYS: Final = ("schema", "name", "kind", "title", "description", "gates", "approvals")


def export_configuration(user: User, slug: str = "") -> str:
    """Return all projects that the user can see, or one project with the shared objects it uses.

    Raises:
        NotFound: the project does not exist, is archived or is not visible.
    """
    projects = Project.objects.visible_to(user).filter(archived_at=None).order_by("slug")
    states = list(load_projects(projects.filter(slug=slug) if slug else projects).values())
    if slug and not states:
        raise NotFound(f"There is no active project {slug} that you have access to.")
    roles, teams, policies = _find_shared_objects(states, user, only_used=bool(slug))
    document = {
        "schema": SCHEMA,
        "roles": [without_empty({"slug": role.slug, **describe_role(role)}) for role in roles],
        "teams": [_export_team(team) for team in teams],
        "clusters": _export_clusters(states, user),
        "policies": [_export_policy(policy) for policy in policies if policy.project_id is None],
        "projects": [export_project(state, policies) for state in states],
        "train_templates": [
            description
            for template, description in load_train_templates(user).items()
            if not slug or template.project_ids == [states[0].project.pk]
        ],
    }
    return yaml.dump(
        without_empty(document), Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=2**20
    )


def _find_shared_objects(
    states: Collection[ProjectState], user: User, *, only_used: bool
) -> tuple[Sequence[Role], Sequence[Team], Sequence[Policy]]:
    published = PolicyVersion.objects.filter(state=PolicyVersion.State.PUBLISHED).order_by("number")
    policies = (
        Policy.objects.visible_to(user)
        .prefetch_related(Prefetch("versions", published))
        .order_by("name")
    )
    roles = Role.objects.filter(built_in=False).order_by("slug")
    teams = (
        Team.objects.in_use()
        .prefetch_related("members", "synced_members", "group_mappings__provider")
        .order_by("slug")
    )
    if only_used:
        active = [version.policy_id for state in states for version in state.policies.values()]
        projects = [state.project for state in states]
        policies = policies.filter(Q(pk__in=active) | Q(project__in=projects))
        rules = [
            rule
            for policy in policies
            for version in policy.versions.all()
            for rule in PolicyDocument.from_document(version.document).all_approval_rules
        ]
        memberships = [row for state in states for row in state.memberships]
        role_slugs = {row.role.slug for row in memberships}
        team_slugs = {row.team.slug for row in memberships if row.team}
        roles = roles.filter(slug__in=role_slugs.union(*(rule.roles for rule in rules)))
        teams = teams.filter(slug__in=team_slugs.union(*(rule.teams for rule in rules)))
    return list(roles), list(teams), list(policies)


def _export_team(team: Team) -> dict[str, Any]:
    """Synced members are left out, because applying the file would make them manual members."""
    synced = {row.user_id for row in team.synced_members.all() if not row.is_also_manual}
    members = sorted(
        user.username for user in team.members.all() if user.is_active and user.pk not in synced
    )
    mapped = sorted((row.provider.slug, row.group) for row in team.group_mappings.all())
    groups = [{"provider": provider, "group": group} for provider, group in mapped]
    return {"slug": team.slug, "name": team.name, "members": members} | without_empty(
        {"groups": groups}
    )


def _export_clusters(states: Collection[ProjectState], user: User) -> list[dict[str, Any]]:
    """Only administrators see the name of the credentials file, which may be that of a hidden project."""
    names = [
        "name",
        "server",
        *(["credentials", "shared_namespaces"] if is_administrator(user) else []),
    ]
    clusters = {
        cluster.name: without_empty(redact(describe(cluster, names)))
        for state in states
        for target in state.targets.values()
        for cluster in target.get_clusters()
    }
    return [clusters[name] for name in sorted(clusters)]


def _export_policy(policy: Policy) -> dict[str, Any]:
    versions = [
        {"version": version.number, "document": _sort_keys(version.document)}
        for version in policy.versions.all()
    ]
    return {"name": policy.name, "title": policy.title, "versions": versions}


def export_project(state: ProjectState, policies: Sequence[Policy] = ()) -> dict[str, Any]:
    """Return the project's entry in a configuration file, with those of the policies that it owns."""
    bound = {
        row.artifact_name for target in state.targets.values() for row in target.get_all_bindings()
    } | {rule.artifact.name for rules in state.monitoring_rules.values() for rule in rules}
    settings = {
        "slug": state.project.slug,
        **describe(state.project, PROJECT_SETTINGS),
        "source_paths": dict(sorted(state.project.source_paths.items())),
        "artifacts": [describe(state.artifacts[name], ("name", "kind")) for name in sorted(bound)],
        "service_accounts": [
            without_empty({"username": username, "description": account.description})
            for username, account in sorted(state.service_accounts.items())
        ],
        "secrets": [
            without_empty({"name": redact(name), "hosts": hosts})
            for name, hosts in state.secrets.items()
        ],
        "repositories": [
            without_empty(redact(describe_repository(row))) for row in state.repositories
        ],
        "oci_registries": [
            without_empty(redact(describe(registry, REGISTRY_SETTINGS)))
            for registry in state.registries
        ],
        "model_registries": [
            without_empty(redact(describe(registry, ("name", "kind", *MODEL_REGISTRY_SETTINGS))))
            for registry in state.model_registries.values()
        ],
        "automatic_requests": [
            without_empty({"artifact": name, "pause_seconds": subscription.pause_seconds})
            for name, subscription in sorted(state.subscriptions.items())
        ],
        "policies": [_export_policy(row) for row in policies if row.project_id == state.project.pk],
    }
    return {
        **without_empty(settings),
        "environments": [
            _export_environment(state, environment)
            for environment in state.environments
            if environment.retired_at is None
        ],
        "members": [describe_membership(membership) for membership in state.memberships],
    }


def _export_environment(state: ProjectState, environment: Environment) -> dict[str, Any]:
    values = describe(environment, ("name", *ENVIRONMENT_SETTINGS))
    if not environment.report_only:
        del values["report_only"]
    if (mode := get_enforcement(environment).mode) != Mode.OFF:
        values["enforcement"] = mode
    if version := state.policies.get(environment.pk):
        values["policy"] = describe_activation(version)
    if target := state.targets.get(environment.pk):
        settings = redact(describe_target(target))
        values["target"] = {key: _sort_keys(value) for key, value in settings.items()}
        bindings = [describe_binding(row.artifact_name, row) for row in target.get_all_bindings()]
        if bindings or get_executor(target).binds_workloads:
            values["target"]["bindings"] = bindings
    if rules := state.monitoring_rules.get(environment.pk):
        values["monitoring_rules"] = [RuleSpec.from_rule(rule).settings for rule in rules]
    return values


def _sort_keys(value: Any) -> Any:
    """Put names first. PostgreSQL returns the keys of a JSON object by length."""
    if isinstance(value, list):
        return [_sort_keys(item) for item in value]
    if not isinstance(value, dict):
        return value
    keys = [*(key for key in _LEADING_KEYS if key in value), *sorted(value)]
    return {key: _sort_keys(value[key]) for key in dict.fromkeys(keys)}


class _Dumper(yaml.SafeDumper):
    """Indents lists, writes multi-line text as a block, and never writes an alias."""

    def ignore_aliases(self, data: Any) -> bool:
        return True

    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:  # noqa: FBT001, FBT002 -- PyYAML's signature
        super().increase_indent(flow, indentless=False)

    def represent_text(self, text: str) -> yaml.ScalarNode:
        """Escape unprintable characters, because a parser would normalize some of them."""
        if contains_credential(text):  # for example in a description
            text = redact(text)
        style = "|" if "\n" in text else None
        if read_plain_scalar(text) != text:  # YAML 1.1, which PyYAML writes, reads 1e3 as text
            style = "'"
        is_printable = text.replace("\n", "").isprintable()
        return self.represent_scalar("tag:yaml.org,2002:str", text, style if is_printable else '"')


_Dumper.add_representer(str, _Dumper.represent_text)
