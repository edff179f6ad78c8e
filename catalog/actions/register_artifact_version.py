"""Register an artifact version that CI built."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.db import transaction

from audit.recording.record import record
from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    format_authors,
    merge_authors,
    validate_authors,
)
from catalog.artifacts.claims import has_claimed_source, is_confirmed_ci, replace_claimed_source
from catalog.artifacts.commits import get_commit_people, validate_commits
from catalog.artifacts.creation import announce_artifact
from catalog.artifacts.definitions import clean_definition
from catalog.artifacts.folders import build_file_list, check_exclusions, check_same_exclusions
from catalog.artifacts.job_source import find_contradicting_commit
from catalog.artifacts.repeated_labels import check_same_content, check_same_source, prepare_rebuild
from catalog.artifacts.source_paths import check_counted_paths
from catalog.artifacts.starting_commit import add_earlier_authors, require_recorded_starting_commit
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import collect_field_errors, raise_if_errors
from catalog.errors import Conflict
from catalog.models import (
    Artifact,
    ArtifactKind,
    ArtifactVersion,
    CommitList,
    Definition,
    Project,
    User,
)
from catalog.models.artifact import REPORTED_BY_CI
from catalog.permissions import Permission, require_permission
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.db.prepared_statements import run_prepared_statement
from common.governance import Safeguard, governed

Author = Mapping[str, str]

_TRUNCATED_HISTORY_MESSAGE: Final = (
    "The Git history does not reach the last release, so authors may be missing. This happens "
    "with shallow clones. Fetch the full history (GitHub Actions: fetch-depth: 0, GitLab: "
    "GIT_DEPTH: 0) and check the commit given for the last release."
)


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def register_artifact_version(  # noqa: PLR0913 -- one argument per API field
    project: Project,
    *,
    artifact: str,
    kind: str,
    version: str,
    digest: str = "",
    definition: Mapping[str, Any] | None = None,
    uri: str = "",
    file_name: str = "",
    platform_digests: Mapping[str, str] | None = None,
    files: Sequence[Any] = (),
    exclude: Sequence[str] | None = None,
    repository: str = "",
    commit: str = "",
    authors: Sequence[Author] = (),
    authors_since: str = "",
    starting_commit: str = "",
    earlier_authors: Sequence[Author] = (),
    commits: Sequence[Mapping[str, Any]] = (),
    other_commits: Sequence[str] | None = None,
    outside_commits: Sequence[Mapping[str, Any]] = (),
    changed_paths: Sequence[str] | None = None,
    paths: Sequence[str] = (),
    tag_object: str = "",
    truncated: bool = False,
    build_url: str = "",
    rebuild: bool = False,
    by: User,
) -> tuple[ArtifactVersion, bool]:
    """Return the version and whether it was created. Repeating a registration changes and records nothing.

    A registration is a repeat if the label, digest, and any given repository, commit and authors
    match. The URI and build URL may differ between pipeline runs; the first values are kept. If
    a person chose the URI that content is loaded from, other accounts cannot repeat it with another URI.
    When CI repeats a claim, its history replaces the claimed one; see ``catalog.artifacts.claims``.

    Args:
        definition: the content of a prompt or hosted model, from which the digest is computed.
        platform_digests: from the image's index in the registry, never from the caller's input.
        files: the path, size and SHA-256 of every file in a folder.
        exclude: patterns for the paths of a folder that snapshots do not compare.
        authors: the authors of all commits since the last release.
        authors_since: the last release's commit.
        starting_commit: for the first version from an old repository; see
            ``catalog.artifacts.starting_commit``.
        earlier_authors: the authors up to and including the starting commit.
        commits: the ID, title and optional authors of each commit since the last release, newest first.
        other_commits: the IDs of the remaining commits in that range. If given, the range is exact.
        outside_commits: those remaining commits with their authors, if none is inside ``paths``.
        changed_paths: all files that differ from ``authors_since``.
        paths: the repository paths that the authors and commits are limited to, if any.
        tag_object: see ``catalog.artifacts.job_source``.
        truncated: whether the available history does not reach ``authors_since``.
        rebuild: register another digest, address or exclusions for the same label and commit under a
            derived label.

    Raises:
        NotPermitted: without ``register_artifact`` in the project.
        InvalidInput: a field is invalid, the history is truncated, or the paths are narrower than
            the project's source paths.
        DigestConflict: the label is registered with another digest.
        Conflict: the artifact kind, the version's source or exclusions, or the starting commit
            differs from the stored one.
    """
    require_permission(Permission.REGISTER_ARTIFACT, by, project)
    document, digest = clean_definition(kind, definition, digest)
    new_artifact = Artifact(project=project, name=artifact, kind=kind)
    new_version = ArtifactVersion(
        artifact=new_artifact,
        version=version,
        digest=digest,
        uri=uri,
        file_name=file_name if kind in {ArtifactKind.PACKAGE, ArtifactKind.FILE} else "",
        platform_digests=dict(platform_digests or {}),
        excluded_paths=check_exclusions(kind, exclude or ()),
        repository=repository,
        commit=commit,
        authors_since=authors_since,
        registered_since=authors_since,
        starting_commit=starting_commit,
        source_paths=check_counted_paths(project, artifact, paths) if paths else [],
        build_url=build_url,
        registered_by=by,
        confirmation_ids=list(by.confirmation_ids),
    )
    commit_list = _validate(new_artifact, new_version, authors, commits, truncated=truncated)
    outside_list, errors = validate_commits(outside_commits, "outside_commits")
    raise_if_errors(errors)
    file_list = build_file_list(new_version, files) if files else None
    add_earlier_authors(new_version, earlier_authors)
    _add_commit_authors(new_version, commit_list, is_earlier=True)
    if new_version.starting_commit:
        lock_row(project)
        require_recorded_starting_commit(new_version, is_claim=not is_confirmed_ci(by))
    new_version.artifact = stored_artifact = _lock_artifact(new_artifact, by)
    if stored_artifact.kind != new_artifact.kind:
        raise Conflict(
            f"{new_artifact.name} is already registered with the kind {stored_artifact.kind} and "
            f"cannot change to {new_artifact.kind}."
        )
    history = CommitList(
        commits=commit_list,
        other_commits=None if other_commits is None else list(other_commits),
        outside_commits=outside_list,
        changed_paths=changed_paths,
    )
    new_version.token_commit = _find_token_commit(new_version, history, tag_object)
    existing = _find_existing_version(new_version)
    if existing and rebuild:
        existing = prepare_rebuild(new_version, history, existing)
    if existing and exclude is not None:
        check_same_exclusions(existing, new_version)
    if existing:
        _repeat_registration(existing, new_version, history, by)
        return existing, False
    new_version.save()
    if document:
        Definition.objects.create(version=new_version, document=document)
    if file_list:
        file_list.version = new_version
        file_list.save(force_insert=True)
    record(
        CatalogEvent.ARTIFACT_VERSION_REGISTERED,
        subject=new_version,
        by=by,
        private={"authors": format_authors(new_version.authors)} if new_version.authors else {},
        kind=stored_artifact.kind,
        digest=new_version.digest,
        uri=new_version.uri,
        **_save_history(new_version, history),
    )
    return new_version, True


def _find_token_commit(version: ArtifactVersion, history: CommitList, tag_object: str) -> str:
    """Any job may give a new label to content that CI has registered with the same commit."""
    commits = [
        version.commit,
        *(row["id"] for row in history.commits),
        *(history.other_commits or ()),
    ]
    other = find_contradicting_commit(
        version.registered_by, version.repository, commits, tag_object
    )
    if not (other and version.commit):
        return ""
    same = version.artifact.versions.filter(digest=version.digest, commit=version.commit)
    return "" if same.filter(REPORTED_BY_CI, token_commit="").exists() else other


def _repeat_registration(
    existing: ArtifactVersion, new_version: ArtifactVersion, history: CommitList, by: User
) -> None:
    check_same_content(existing, new_version)
    has_history = new_version.commit and (new_version.authors or history.other_commits)
    if not (has_history and is_confirmed_ci(by) and has_claimed_source(existing)):
        check_same_source(existing, new_version)
        return
    existing.authors = lock_row(existing).authors
    replace_claimed_source(existing, new_version)
    record(
        CatalogEvent.SOURCE_REPORTED, subject=existing, by=by, **_save_history(existing, history)
    )
    enqueue_task(REEVALUATE_PROJECT_TASK, existing.artifact.project_id)


def _save_history(version: ArtifactVersion, history: CommitList) -> dict[str, Any]:
    """Store the commits, if there are any, and return the source's fields for the audit event."""
    if history.commits or history.other_commits:
        history.version = version
        history.save(force_insert=True)
    optional = (
        "authors_since",
        "starting_commit",
        "source_paths",
        "platform_digests",
        "excluded_paths",
        "file_name",
        "token_commit",
    )
    return {
        "repository": version.repository,
        "commit": version.commit,
        "build_url": version.build_url,
        "number_of_authors": len(version.authors),
        **{name: value for name in optional if (value := getattr(version, name))},
        **({"number_of_commits": len(history.commits)} if history.commits else {}),
    }


# Raw SQL: registration is frequent, and building and planning these queries costs more than running
# them.
_LOCK_ARTIFACT_SQL = (
    "SELECT id, kind FROM catalog_artifact WHERE project_id = %s AND name = %s FOR NO KEY UPDATE"
)
_VERSION_EXISTS_SQL = (
    "SELECT 1 FROM catalog_artifactversion WHERE artifact_id = %s AND version = %s"
)


def _lock_artifact(new_artifact: Artifact, by: User) -> Artifact:
    """Get or create the artifact and lock it, which serializes concurrent registrations."""
    rows = run_prepared_statement(_LOCK_ARTIFACT_SQL, [new_artifact.project_id, new_artifact.name])
    if rows:
        [(pk, kind)] = rows
        return Artifact(pk=pk, project=new_artifact.project, name=new_artifact.name, kind=kind)
    artifact_row, is_new = Artifact.objects.get_or_create(
        project=new_artifact.project, name=new_artifact.name, defaults={"kind": new_artifact.kind}
    )
    stored_artifact = lock_row(artifact_row)
    stored_artifact.project = new_artifact.project
    if is_new:
        announce_artifact(stored_artifact, by=by)
    return stored_artifact


def _find_existing_version(new_version: ArtifactVersion) -> ArtifactVersion | None:
    """Return the version with the same label, if any. The artifact must be locked."""
    if not run_prepared_statement(
        _VERSION_EXISTS_SQL, [new_version.artifact_id, new_version.version]
    ):
        return None
    return ArtifactVersion.objects.select_related("artifact").get(
        artifact=new_version.artifact, version=new_version.version
    )


def _validate(
    new_artifact: Artifact,
    new_version: ArtifactVersion,
    authors: Sequence[Author],
    commits: Sequence[Mapping[str, Any]],
    *,
    truncated: bool,
) -> list[dict[str, Any]]:
    """Validate the input and return the cleaned commits."""
    errors = collect_field_errors(new_artifact, "name", "kind")
    if "name" in errors:
        errors["artifact"] = errors.pop("name")  # the field's name in the API
    errors |= collect_field_errors(
        new_version, "version", "digest", "uri", "repository", "commit", "build_url"
    )
    errors |= collect_field_errors(new_version, "authors_since", "starting_commit", "file_name")
    new_version.authors, author_errors = validate_authors(authors)
    if truncated:
        author_errors["truncated"] = [_TRUNCATED_HISTORY_MESSAGE]
    commit_list, commit_errors = validate_commits(commits)
    if not new_version.starting_commit and any(
        BEFORE_STARTING_COMMIT_KEY in row for row in commit_list
    ):
        errors["starting_commit"] = ["Commits with before_start need a starting commit."]
    raise_if_errors(errors | author_errors | commit_errors)
    _add_commit_authors(new_version, commit_list, is_earlier=False)
    return commit_list


def _add_commit_authors(
    version: ArtifactVersion, commits: Sequence[Mapping[str, Any]], *, is_earlier: bool
) -> None:
    """Add the people of the commits after the starting commit, or of those up to it."""
    mark = {BEFORE_STARTING_COMMIT_KEY: "true"} if is_earlier else {}
    people = [
        person | mark
        for commit in commits
        if (BEFORE_STARTING_COMMIT_KEY in commit) == is_earlier
        for person in get_commit_people(commit)
        if person not in version.authors
    ]
    version.authors = merge_authors(version.authors, people)
