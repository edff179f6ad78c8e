"""The starting commit of a repository that is older than its project.

The first version of an artifact lists the authors of the whole history, including people who left long ago
and have no account. Authors whose commits all precede the starting commit do not count as unknown. They are
still recorded, so those who have an account cannot approve. The first version that names a starting commit
fixes it for the project and repository, but a claim does not fix it for CI.

A first version can name the commit that runs today instead. Its earlier authors are then only the people who
may have chosen that commit.
"""

from collections.abc import Mapping, Sequence

from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY, MAX_AUTHORS, validate_authors
from catalog.errors import Conflict, InvalidInput
from catalog.models import ArtifactVersion
from catalog.models.artifact import REPORTED_BY_CI


def add_earlier_authors(version: ArtifactVersion, earlier: Sequence[Mapping[str, str]]) -> None:
    """Append the authors of the history up to the starting commit to an unsaved version.

    Raises:
        InvalidInput: the authors are invalid, or the version's own commit would be left without authors.
    """
    authors, problems = validate_authors(earlier)
    if problems:
        raise InvalidInput.for_field("earlier_authors", next(iter(problems.values()))[0])
    if authors and not (version.starting_commit or version.authors_since):
        raise InvalidInput.for_field(
            "starting_commit", "Earlier authors need a starting commit or authors_since."
        )
    has_authors = version.authors or (authors and version.source_paths)
    if version.starting_commit and (
        not has_authors or version.commit in {"", version.starting_commit}
    ):
        raise InvalidInput.for_field(
            "starting_commit",
            "The starting commit must precede the version's own commit. Send that commit and the "
            "authors of all commits after the starting commit.",
        )
    marked = [
        {**author, BEFORE_STARTING_COMMIT_KEY: "true"}
        for author in authors
        if author not in version.authors
    ]
    if len(version.authors) + len(marked) > MAX_AUTHORS:
        raise InvalidInput.for_field(
            "earlier_authors", f"A version can have at most {MAX_AUTHORS} authors."
        )
    version.authors += marked


def require_recorded_starting_commit(version: ArtifactVersion, *, is_claim: bool) -> None:
    """Reject a starting commit other than the recorded one. The project must be locked.

    Raises:
        Conflict: the repository already has another starting commit, given in ``starting_commit``.
    """
    starts = (
        ArtifactVersion.objects.filter(
            artifact__project=version.artifact.project_id, repository=version.repository
        )
        .exclude(starting_commit="")
        .values_list("starting_commit", flat=True)
    )
    recorded = starts.filter(REPORTED_BY_CI).last() or (starts.last() if is_claim else None)
    if recorded not in {None, version.starting_commit}:
        message = (
            f"The starting commit of this repository is {recorded} and cannot change to "
            f"{version.starting_commit}. List the authors of all commits after {recorded}."
        )
        raise Conflict(
            message, fields={"starting_commit": [message]}, extra={"starting_commit": recorded}
        )
