"""Projects, and the order in which their parts are applied."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial

from catalog.actions.create_project import create_project
from catalog.actions.create_service_account import create_service_account
from catalog.actions.declare_artifact import declare_artifact
from catalog.actions.update_project import update_project
from catalog.artifacts.source_paths import clean_source_paths
from catalog.errors import InvalidInput
from catalog.models import Project, ServiceAccount
from portal.configuration.run import Change, Run, find_differences
from portal.configuration.schema import Entry
from portal.configuration.state import PROJECT_SETTINGS, ProjectState, describe, load_projects
from portal.configuration.steps.automatic_requests import apply_automatic_requests
from portal.configuration.steps.enforcement import lower_enforcement, raise_enforcement
from portal.configuration.steps.environments import (
    apply_order,
    apply_settings,
    end_report_only,
    ensure_environments,
    retire_unlisted,
)
from portal.configuration.steps.members import apply_members, remove_unlisted_members
from portal.configuration.steps.model_registries import apply_model_registries
from portal.configuration.steps.monitoring_rules import apply_monitoring_rules
from portal.configuration.steps.policies import apply_activation, apply_policy
from portal.configuration.steps.registries import apply_registries
from portal.configuration.steps.repositories import apply_repositories
from portal.configuration.steps.targets import apply_target


def load_states(run: Run, entries: Iterable[Entry]) -> dict[str, ProjectState]:
    """Return the stored projects by slug. A hidden project is treated like one that does not exist."""
    slugs = [entry["slug"] for entry in entries]
    return load_projects(Project.objects.visible_to(run.user).filter(slug__in=slugs))


def apply_projects(run: Run, entries: Sequence[Entry]) -> None:
    """Apply each project."""
    states = load_states(run, entries)
    for entry in run.iterate(entries):
        apply_project(run, entry, states.get(entry["slug"]))


def apply_project(run: Run, entry: Entry, state: ProjectState | None) -> None:
    """Update the project, or create it if it has no state."""
    if state and state.project.archived_at:
        message = (
            f"The project {entry['slug']} is archived. Restore it, or remove it from the file."
        )
        run.source.reject(entry.path, message)
    elif state:
        _apply_contents(run, state, entry, is_new=False)
    elif run.can_create(entry) and (state := _create(run, entry)):
        _apply_contents(run, state, entry, is_new=True)


def _create(run: Run, entry: Entry) -> ProjectState | None:
    change = Change(
        "create", "project", entry["slug"], entry.path, after=entry.pick(*PROJECT_SETTINGS)
    )
    values = entry.pick("slug", *PROJECT_SETTINGS)
    project = run.perform(change, partial(create_project, **values, by=run.user))
    return load_projects([project])[project.slug] if project else None


def _apply_contents(run: Run, state: ProjectState, entry: Entry, *, is_new: bool) -> None:
    """Protection is turned on after the rest, so that a new environment needs no approvals.

    No order can skip a review: turning protection off needs a second person, so an environment that
    is protected at the start stays protected for every step.
    """
    _add_artifacts(run, state, entry)
    _add_service_accounts(run, state, entry)
    _check_secrets(run, state, entry)
    apply_repositories(run, state, entry)
    apply_registries(run, state, entry)
    apply_model_registries(run, state, entry)
    environments = ensure_environments(run, state, entry)
    apply_order(run, state, entry, environments)
    kept = apply_members(run, state, entry)
    for policy in entry.get_children("policies"):
        apply_policy(run, policy, state.project)
    for environment, child in environments.items():
        for policy in child.get_children("policy"):
            apply_activation(run, state, environment, policy)
    for environment, child in environments.items():
        end_report_only(run, environment, child)
        lower_enforcement(run, environment, child)
        for target in child.get_children("target"):
            apply_target(run, state, entry, environment, target)
        raise_enforcement(run, environment, child)
        apply_monitoring_rules(run, state, environment, child)
    apply_automatic_requests(run, state, entry)
    stored = describe(state.project, PROJECT_SETTINGS)
    if changed := find_differences(stored, entry):
        change = Change("update", "project", entry["slug"], entry.path, stored, stored | changed)
        run.perform(change, partial(update_project, state.project, **changed, by=run.user))
    _apply_source_paths(run, state.project, entry)
    for environment, child in environments.items():
        apply_settings(run, environment, child)
    retire_unlisted(run, state, entry, environments)
    remove_unlisted_members(run, state, entry, kept, is_new=is_new)


def _apply_source_paths(run: Run, project: Project, entry: Entry) -> None:
    """A separate change, because narrower paths and a new risk tier are reviewed separately."""
    paths = entry.values.get("source_paths", project.source_paths)
    with suppress(InvalidInput):  # the action reports it
        paths = clean_source_paths(paths)
    if paths != project.source_paths:
        before, after = {"source_paths": project.source_paths}, {"source_paths": paths}
        change = Change("update", "project", project.slug, entry.path, before, after)
        run.perform(change, partial(update_project, project, source_paths=paths, by=run.user))


def _add_artifacts(run: Run, state: ProjectState, project: Entry) -> None:
    for entry in project.get_children("artifacts"):
        name = state.resolve_artifact_name(entry["name"])
        if name in state.artifacts:
            run.require_unchanged(
                entry, f"the artifact {name}", {"kind": state.artifacts[name].kind}
            )
            continue
        if not run.can_create(entry):
            continue
        label = f"{state.project.slug}/{name}"
        change = Change("create", "artifact", label, entry.path, after=entry.pick("kind"))
        action = partial(declare_artifact, state.project, **entry.values, by=run.user)
        if artifact := run.perform(change, action):
            state.artifacts[name] = artifact


def _add_service_accounts(run: Run, state: ProjectState, project: Entry) -> None:
    for entry in project.get_children("service_accounts"):
        name = entry["username"]
        if account := state.service_accounts.get(name):
            stored = {"description": account.description}
            run.require_unchanged(entry, f"the service account {name}", stored)
        elif not _is_deactivated(run, state, entry):
            change = Change(
                "create", "service account", name, entry.path, after=entry.pick("description")
            )
            run.perform(
                change, partial(create_service_account, state.project, **entry.values, by=run.user)
            )


def _is_deactivated(run: Run, state: ProjectState, entry: Entry) -> bool:
    accounts = ServiceAccount.objects.filter(project=state.project).select_related("user")
    account = accounts.filter(user__username=entry["username"]).first()
    return account is not None and run.skip_deactivated(entry.path, account.user)


def _check_secrets(run: Run, state: ProjectState, project: Entry) -> None:
    """A file has no values, so it can only report the secrets that are missing or differ."""
    for entry in project.get_children("secrets"):
        name, hosts = entry["name"], state.secrets.get(entry["name"])
        if hosts is None:
            run.warn(
                entry.path,
                f"The secret {name} does not exist. Add it on the project's Secrets page.",
            )
        elif {host.lower() for host in entry.values.get("hosts", hosts)} != set(hosts):
            run.warn(entry.path, f"The secret {name} has other hosts. Rotate it to change them.")
