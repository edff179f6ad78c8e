"""A project's Git repositories. Only the release branches of an existing one can change."""

from functools import partial

from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.actions.set_release_branches import set_release_branches
from integrations.git_providers.models import Repository
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.state import ProjectState, describe_repository
from releases.contents.commits import build_repository_url

_TYPE = "repository"


def apply_repositories(run: Run, state: ProjectState, project: Entry) -> None:
    """Add, update and remove repositories, if the file has the key."""
    if "repositories" not in project.children:
        return
    stored = {row.address.lower(): row for row in state.repositories}
    missing = {row["name"] for row in project.get_children("secrets")} - state.secrets.keys()
    for entry in project.get_children("repositories"):
        url = build_repository_url(entry["address"])
        label = f"{state.project.slug}/{url.partition('://')[2]}"
        if repository := stored.pop(url.lower(), None):
            _update(run, repository, entry, label)
        elif entry.values.get("secret") in missing:
            run.warn(entry.path, "This repository is skipped until its secret exists.")
        elif not run.source.has_errors_in(entry.path):
            change = Change(
                "create", _TYPE, label, entry.path, after=entry.values | {"address": url}
            )
            run.perform(change, partial(add_repository, state.project, **entry.values, by=run.user))
    path = (*project.path, "repositories")
    for row in stored.values():
        if run.should_remove(path, f"The repository {row}"):
            change = Change(
                "remove", _TYPE, f"{state.project.slug}/{row}", path, describe_repository(row)
            )
            run.perform(change, partial(remove_repository, row.pk, by=run.user))


def _update(run: Run, repository: Repository, entry: Entry, label: str) -> None:
    fixed = describe_repository(repository)
    del fixed["address"]
    before = {"release_branches": fixed.pop("release_branches")}
    run.require_unchanged(entry, f"the repository {repository}", fixed)
    if names := entry.values.get("release_branches"):
        after = {"release_branches": repository.resolve_branches(names)}
        if after != before:
            change = Change("update", _TYPE, label, entry.path, before, after)
            run.perform(change, partial(set_release_branches, repository.pk, **after, by=run.user))
