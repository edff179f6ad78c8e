"""CI tells of what it built: a version of an artifact, by digest."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.db import transaction

from audit.prepared import prepared
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authors import check_authors, cleaned, in_words
from catalog.commits import check_commits
from catalog.errors import Conflict, DigestConflict
from catalog.locking import locked
from catalog.models import Artifact, ArtifactVersion, CommitList, Project, User
from catalog.permissions import Permission, require
from catalog.starting_commit import add_earlier_authors, require_recorded_start
from catalog.validation import complaints_of, refuse

Author = Mapping[str, str]

_HIDDEN: Final = (
    "The history that was read does not reach back to the last release, as in a shallow clone, so it hides "
    "authors. Fetch all of it (GitHub Actions: fetch-depth: 0, GitLab: GIT_DEPTH: 0), and see that the last "
    "release is named rightly."
)


@transaction.atomic(durable=True)
def register_artifact_version(  # noqa: PLR0913 -- what CI tells, field by field
    project: Project,
    *,
    artifact: str,
    kind: str,
    version: str,
    digest: str,
    uri: str = "",
    repository: str = "",
    commit: str = "",
    authors: Sequence[Author] = (),
    authors_since: str = "",
    starting_commit: str = "",
    earlier_authors: Sequence[Author] = (),
    commits: Sequence[Mapping[str, str]] = (),
    truncated: bool = False,
    build_url: str = "",
    by: User,
) -> tuple[ArtifactVersion, bool]:
    """Return the version and whether it is new. The same again changes nothing and records nothing.

    The same means: the same label, digest, repository, commit and authors, as far as the call names them.
    Where the bytes lie and which build says so may differ from one run of a pipeline to the next; what
    was said first stays.

    Args:
        authors: everybody whom a commit since the last release names.
        authors_since: that last release's commit; the authors are of all commits after it.
        starting_commit: for the first version from an old repository; see ``catalog.starting_commit``.
        earlier_authors: the authors of the history up to and including that commit.
        commits: the same commits, the newest first, each with id and title, for those who sign.
        truncated: whether the history that was read does not reach back to it.

    Raises:
        NotPermitted: without ``register_artifact`` there.
        InvalidInput: a field does not fit, or authors are hidden.
        DigestConflict: the label stands for another digest.
        Conflict: the artifact is of another kind, or the version was registered with another source, or
            the repository has another starting commit.
    """
    require(Permission.REGISTER_ARTIFACT, by, project)
    thing = Artifact(project=project, name=artifact, kind=kind)
    wanted = ArtifactVersion(
        artifact=thing,
        version=version,
        digest=digest,
        uri=uri,
        repository=repository,
        commit=commit,
        authors_since=authors_since,
        starting_commit=starting_commit,
        build_url=build_url,
        registered_by=by,
    )
    listed = _check(thing, wanted, authors, commits, truncated=truncated)
    add_earlier_authors(wanted, earlier_authors)
    if wanted.starting_commit:
        locked(project)
        require_recorded_start(wanted)
    wanted.artifact = kept = _locked_artifact(thing)
    if kept.kind != thing.kind:
        raise Conflict(
            f"{thing.name} is registered as {kept.kind}, and cannot also be {thing.kind}."
        )
    found = _found(wanted)
    if found:
        _refuse_difference(found, wanted)
        return found, False
    wanted.save(force_insert=True)
    if listed:
        CommitList.objects.create(version=wanted, commits=listed)
    said: dict[str, Any] = {}
    if wanted.authors_since:
        said["authors_since"] = wanted.authors_since
    if wanted.starting_commit:
        said["starting_commit"] = wanted.starting_commit
    if listed:
        said["number_of_commits"] = len(listed)
    record(
        CatalogEvent.ARTIFACT_VERSION_REGISTERED,
        subject=wanted,
        by=by,
        private={"authors": in_words(wanted.authors)} if wanted.authors else {},
        kind=kept.kind,
        digest=wanted.digest,
        uri=wanted.uri,
        repository=wanted.repository,
        commit=wanted.commit,
        build_url=wanted.build_url,
        number_of_authors=len(wanted.authors),
        **said,
    )
    return wanted, True


# By hand: pipelines register all day, and to compose or to plan these two takes longer than to run them.
_LOCK = (
    "SELECT id, kind FROM catalog_artifact WHERE project_id = %s AND name = %s FOR NO KEY UPDATE"
)
_IS_THERE = "SELECT 1 FROM catalog_artifactversion WHERE artifact_id = %s AND version = %s"


def _locked_artifact(thing: Artifact) -> Artifact:
    """Return the artifact's row, new or not; of two identical calls the second finds what the first wrote."""
    rows = prepared(_LOCK, [thing.project_id, thing.name])
    if rows:
        [(pk, kind)] = rows
        return Artifact(pk=pk, project=thing.project, name=thing.name, kind=kind)
    made, _ = Artifact.objects.get_or_create(
        project=thing.project, name=thing.name, defaults={"kind": thing.kind}
    )
    kept = locked(made)
    kept.project = thing.project
    return kept


def _found(wanted: ArtifactVersion) -> ArtifactVersion | None:
    """Return the version of that label, if there is one; asked when the artifact is locked."""
    if not prepared(_IS_THERE, [wanted.artifact_id, wanted.version]):
        return None
    return ArtifactVersion.objects.select_related("artifact").get(
        artifact=wanted.artifact, version=wanted.version
    )


def _check(
    thing: Artifact,
    wanted: ArtifactVersion,
    authors: Sequence[Author],
    commits: Sequence[Mapping[str, str]],
    *,
    truncated: bool,
) -> list[dict[str, str]]:
    """Refuse what does not fit, and return the commits."""
    about = complaints_of(thing, "name", "kind")
    if "name" in about:
        about["artifact"] = about.pop("name")  # as the caller calls it
    about |= complaints_of(wanted, "version", "digest", "uri", "repository", "commit", "build_url")
    about |= complaints_of(wanted, "authors_since", "starting_commit")
    wanted.authors, about_authors = check_authors(authors)
    if truncated:
        about_authors["truncated"] = [_HIDDEN]
    listed, about_commits = check_commits(commits)
    refuse(about | about_authors | about_commits)
    return listed


def _refuse_difference(found: ArtifactVersion, wanted: ArtifactVersion) -> None:
    if found.digest != wanted.digest:
        sentence = (
            f"{found.artifact.name} {found.version} is {found.digest} and cannot also be "
            f"{wanted.digest}: a label never moves. Register the new bytes under another version."
        )
        raise DigestConflict(
            sentence,
            fields={"digest": [sentence]},
            extra={"registered_digest": found.digest, "given_digest": wanted.digest},
        )
    for name in ("repository", "commit"):
        said = getattr(wanted, name)
        if said and said != getattr(found, name):
            sentence = (
                f"{found} was registered with another value of {name!r}, and a version never changes. "
                "Register it under another version."
            )
            raise Conflict(sentence, fields={name: [sentence]})
    known = [cleaned(author) for author in found.authors]
    if any(author not in known for author in wanted.authors):
        sentence = (
            f"{found} was registered without some of these authors, and a version never changes by itself. "
            "Add them on its page or with a POST to its authors/, or register it under another version."
        )
        raise Conflict(sentence, fields={"authors": [sentence]})
