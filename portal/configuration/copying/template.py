"""Select the part of a project's export that its copies receive."""

from dataclasses import dataclass, field
from typing import Any, Final

from catalog.actions.create_project import CREATOR_ROLE
from catalog.models import User
from catalog.permissions import is_administrator
from portal.configuration.export import export_project
from portal.configuration.state import ProjectState

CI_ROLE: Final = "ci"

# Keys are copied only if they are listed, so that a new setting cannot leak a destination.
_ENVIRONMENT_KEYS: Final = ("name", "tier", "auto_promote", "policy")
_TARGET_KEYS: Final = ("executor", "timeout_seconds")
_EXECUTORS: Final = ("pipeline", "manual")
_OMITTED_SECTIONS: Final = {
    "secrets": "Secrets.",
    "oci_registries": "Container registries.",
    "model_registries": "Model registries.",
    "source_paths": "Source paths.",
}
_NEVER_COPIED: Final = (
    "Tokens, repositories, starting commits, trusted signers, integrations, notifications, and the "
    "project's own freezes and change windows. Baseline policies that name the source project do "
    "not cover the copies."
)


@dataclass
class ProjectTemplate:
    """Entries of a configuration file, and sentences about everything else."""

    environments: list[dict[str, Any]] = field(default_factory=list)
    members: list[dict[str, Any]] = field(default_factory=list)
    ci_roles: list[dict[str, Any]] = field(default_factory=list)
    left_out: list[str] = field(default_factory=list)


def build_template(state: ProjectState, ci_account: str, user: User) -> ProjectTemplate:
    """Return the settings that the user can copy. ``ci_account`` is the source's, if it has one."""
    exported, template = export_project(state), ProjectTemplate()
    own = {row.policy.name for row in state.policies.values() if row.policy.project_id}
    for environment in exported["environments"]:
        if environment.get("policy", {}).get("name") in own:
            del environment["policy"]
            template.left_out.append(
                f"The project's own policy in {environment['name']}. Choose one in each copy's setup."
            )
        _add_environment(template, environment)
    for member in exported["members"]:
        if member.get("user") == ci_account:
            template.ci_roles.append(member)
        elif member.get("user") not in state.service_accounts:
            _add_member(template, member, user)
    template.ci_roles = template.ci_roles or [{"role": CI_ROLE}]
    template.members.append({"user": user.username, "role": CREATOR_ROLE})
    if others := sorted(state.service_accounts.keys() - {ci_account}):
        template.left_out.append(f"Other service accounts: {', '.join(others)}.")
    template.left_out += [text for key, text in _OMITTED_SECTIONS.items() if key in exported]
    template.left_out.append(_NEVER_COPIED)
    return template


def _add_environment(template: ProjectTemplate, exported: dict[str, Any]) -> None:
    name, target = exported["name"], exported.get("target", {})
    entry: dict[str, Any] = {key: exported[key] for key in _ENVIRONMENT_KEYS if key in exported}
    if target.get("executor") in _EXECUTORS:
        entry["target"] = {key: target[key] for key in _TARGET_KEYS}
        if omitted := [key for key, value in target.items() if value and key not in _TARGET_KEYS]:
            template.left_out.append(f"Target settings of {name}: {', '.join(omitted)}.")
    elif target:
        template.left_out.append(
            f"The {target['executor']} target of {name}. Set a target before you deploy there."
        )
    for key, label in (
        ("monitoring_rules", "Monitoring rules"),
        ("enforcement", "Enforcement in the cluster"),
    ):
        if key in exported:
            template.left_out.append(f"{label} of {name}.")
    template.environments.append(entry)


def _add_member(template: ProjectTemplate, member: dict[str, Any], user: User) -> None:
    is_user, team = member.get("user") == user.username, member.get("team")
    if is_user and member["role"] == CREATOR_ROLE:
        return
    if is_administrator(user) or not (is_user or (team and user.teams.filter(slug=team).exists())):
        template.members.append(member)
    else:
        grantee = f"your team {team}" if team else "you"
        template.left_out.append(
            f"The role {member['role']} for {grantee}. Another administrator must assign it."
        )
