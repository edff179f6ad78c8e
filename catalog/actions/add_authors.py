"""Add authors who were missing when a version was registered."""

from collections.abc import Mapping, Sequence

from django.db import transaction

from audit.recording.record import record
from catalog.access.issuers import get_responsible_user
from catalog.artifacts.author_statements import add_stated_authors
from catalog.artifacts.authors import format_authors, merge_authors, validate_authors
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import collect_field_errors, raise_if_errors
from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion, CommitList, User, get_system_user
from catalog.permissions import Permission, require_permission
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def add_authors(
    version: ArtifactVersion,
    *,
    authors: Sequence[Mapping[str, str]],
    authors_since: str = "",
    by: User,
) -> ArtifactVersion:
    """Add authors to a version. Authors cannot be removed, and the user who adds them cannot approve it.

    They also count as the people behind the version's commits by coding agents. Adding an author whom
    another person added confirms that person's statement.

    Args:
        authors_since: the commit after which the author list is now complete. It covers skipped versions
            that list no authors, and removes nothing that CI reported.

    Raises:
        NotPermitted: without ``register_artifact`` in the project.
        InvalidInput: no author is new, or a field is invalid.
    """
    version = lock_row(version)
    require_permission(Permission.REGISTER_ARTIFACT, by, version.artifact.project)
    if authors_since and version.registered_since is None:
        version.registered_since = version.authors_since
    version.authors_since = authors_since or version.authors_since
    submitted, errors = validate_authors(authors)
    raise_if_errors(errors | collect_field_errors(version, "authors_since"))
    is_directed = _attribute_agent_commits(version, submitted, None)
    had_authors, responsible = bool(version.authors), get_responsible_user(by)
    new_authors = [author for author in submitted if author not in version.authors]
    is_new = add_stated_authors(version, submitted, responsible)
    if not (is_new or is_directed or authors_since):
        raise InvalidInput.for_field("authors", f"{version} already lists all of these authors.")
    if not had_authors and not submitted:
        raise InvalidInput.for_field("authors", f"{version} has no authors yet. Add at least one.")
    version.authors_named_by = sorted({*version.authors_named_by, responsible.pk})
    _save(version, new_authors or submitted, by)
    return version


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def add_pull_request_authors(
    version: ArtifactVersion, commit: str, authors: Sequence[Mapping[str, str]]
) -> None:
    """Add the people behind the pull request that contains a coding agent's commit. Idempotent."""
    version = lock_row(version)
    is_directed = _attribute_agent_commits(version, authors, commit)
    new_authors, system = [row for row in authors if row not in version.authors], get_system_user()
    if add_stated_authors(version, authors, system) or is_directed:
        _save(version, new_authors, system)


def _attribute_agent_commits(
    version: ArtifactVersion, authors: Sequence[Mapping[str, str]], only: str | None
) -> bool:
    """Add the authors to one or all commits of coding agents. Return whether any commit changed."""
    commit_list = CommitList.objects.filter(version=version).first()
    commits = [
        commit
        for commit in (commit_list.commits if commit_list else ())
        if only in {None, commit["id"]}
        and any(map(is_coding_agent, commit.get("authors", ())))
        and any(author not in commit["authors"] for author in authors)
    ]
    for commit in commits:
        commit["authors"] = merge_authors(commit["authors"], authors)
    if commit_list and commits:
        commit_list.save(update_fields=["commits"])
    return bool(commits)


def _save(version: ArtifactVersion, authors: Sequence[Mapping[str, str]], by: User) -> None:
    fields = (
        "authors",
        "author_statements",
        "authors_since",
        "registered_since",
        "authors_named_by",
    )
    version.save(update_fields=fields)
    record(
        CatalogEvent.AUTHORS_ADDED,
        subject=version,
        by=by,
        private={"authors": format_authors(authors) or "nobody else"},
        number_of_authors=len(version.authors),
        authors_since=version.authors_since,
    )
    enqueue_task(REEVALUATE_PROJECT_TASK, version.artifact.project_id)
