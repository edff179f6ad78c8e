"""Credit the authors that versions list, each with the commits that they add."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    MLFLOW,
    has_own_name,
    mark_as_vouched,
)
from catalog.artifacts.commits import get_commit_people
from catalog.models import ArtifactKind, ArtifactVersion, Environment
from releases.contents.included_versions import (
    IncludedVersion,
)
from releases.contents.own_commits import find_own_commits
from releases.contents.version_changes import VersionChange

type Author = Mapping[str, str] | int | None
type Part = int | str
"""A part of a change: the ID of an item's artifact, ``VALUES`` or ``SCRIPTS``."""
VALUES: Final = "the Helm values"
SCRIPTS: Final = "the deployment scripts"


@dataclass(frozen=True)
class AuthorCredit:
    """An author of a version: None if it lists none, or the ID of the user who declared the authors."""

    author: Author
    version: str
    was_trained: bool = False
    is_from_skipped_version: bool = False
    version_ids: tuple[int, ...] = ()
    """Every version that lists this author."""
    commits: tuple[str, ...] = ()
    """The author's commits in the change. Empty if they are unknown: then all of the version's count."""
    latest_commit: str = ""
    """A commit to name in messages. It is also set for a truncated or claimed list."""
    named_commit: str = ""
    """Set instead if this person may have named that commit as the one that runs today."""
    is_voucher: bool = False
    """Whether the user vouched for the version, instead of declaring its authors."""
    part: Part = ""


def credit_included_versions(
    rows: Sequence[IncludedVersion], environment_id: int
) -> list[AuthorCredit]:
    own_commits = find_own_commits(commit for row in rows for commit in row.commits)
    credited = [credit for row in rows for credit in _credit_commits(row, own_commits)]
    if any(credit.named_commit for credit in credited) and not is_protected(environment_id):
        return [credit for credit in credited if not credit.named_commit]
    return credited


def is_protected(environment_id: int) -> bool:
    return Environment.objects.filter(pk=environment_id, protected=True).exists()


def _credit_commits(row: IncludedVersion, own_commits: Collection[str]) -> Iterator[AuthorCredit]:
    """Yield the version's authors, except those known to have written none of the added commits."""
    is_reported = row.node.has_list and not row.node.is_claim
    if is_reported and row.is_deployed and not has_claimed_authors(row.version):
        return
    is_complete = is_reported and not row.is_truncated and all(map(get_commit_people, row.commits))
    added = group_commits_by_person(row.commits, own_commits)
    cleared = _find_cleared_authors(row, own_commits, is_complete=is_complete)
    for credit in _get_credits(row.version):
        key = _get_key(credit.author)
        commits = tuple(dict.fromkeys(added.get(key, ())))
        if commits:
            yield replace(credit, commits=commits if is_complete else (), latest_commit=commits[0])
        elif key not in cleared:
            yield from _credit_without_commit(row, credit)


def _find_cleared_authors(
    row: IncludedVersion, own_commits: Collection[str], *, is_complete: bool
) -> set[object]:
    """Return the authors who do not count unless they wrote an added commit."""
    if row.node.is_claim and own_commits:
        # Those without another commit are Gatehouse's own name.
        return set(group_commits_by_person(row.commits, ()))
    if not is_complete:
        return set()
    listed = {_get_key(person) for commit in row.listed for person in get_commit_people(commit)}
    if row.node.is_exact:
        listed.add(None)  # the version lists no author
    return listed


def _credit_without_commit(row: IncludedVersion, credit: AuthorCredit) -> Iterator[AuthorCredit]:
    if row.node.is_claim or not _is_earlier_author(credit.author):
        yield credit
    elif not row.is_base_deployed:
        yield replace(credit, named_commit="" if row.node.start else row.node.base)


def group_commits_by_person(
    commits: Iterable[Mapping[str, Any]], own_commits: Collection[str]
) -> dict[Any, list[str]]:
    """Return the items of each person → their commit IDs, without Gatehouse's own commits."""
    added = defaultdict(list)
    for commit in commits:
        for person in get_commit_people(commit):
            if not (commit["id"] in own_commits and has_own_name(person)):
                added[_get_key(person)].append(commit["id"])
    return added


def has_claimed_authors(version: ArtifactVersion) -> bool:
    return bool(version.authors_named_by) or version.is_source_from_ci


def _is_earlier_author(author: Author) -> bool:
    return isinstance(author, Mapping) and BEFORE_STARTING_COMMIT_KEY in author


def _get_key(author: Author) -> object:
    if not isinstance(author, Mapping):
        return author
    return frozenset(item for item in author.items() if item[0] != BEFORE_STARTING_COMMIT_KEY)


def cover_replaced_prompts(
    credited: Sequence[AuthorCredit],
    steps: Sequence[VersionChange],
    rows: Sequence[IncludedVersion],
) -> list[AuthorCredit]:
    """A prompt's voucher covers its whole text, so skipped versions without a commit need no known author.

    Their authors are still excluded, because the new text is usually an edit of theirs.
    """
    prompts = [step.to for step in steps if step.to.artifact.kind == ArtifactKind.PROMPT]
    vouched = {version.artifact_id for version in prompts if version.is_vouched_for}
    replaced = {
        row.node.pk for row in rows if row.node.artifact_id in vouched and not row.node.commit
    }
    replaced.difference_update(version.pk for version in prompts)
    covered = []
    for credit in credited:
        if credit.version_ids[0] not in replaced or isinstance(credit.author, int):
            covered.append(credit)
        elif credit.author is not None:
            covered.append(replace(credit, author=mark_as_vouched(credit.author)))
    return covered


def merge_credits(
    credited: Sequence[AuthorCredit], requested: Collection[int]
) -> list[AuthorCredit]:
    """Return the credits of the requested versions, then one per author of an artifact's skipped ones."""
    own, skipped = [], defaultdict(list)
    for credit in credited:
        [pk] = credit.version_ids
        if pk in requested:
            own.append(credit)
        else:
            role = (bool(credit.commits), _is_earlier_author(credit.author), credit.named_commit)
            skipped[credit.part, _get_key(credit.author), role].append(credit)
    return own + [
        replace(
            group[0],
            is_from_skipped_version=True,
            version_ids=tuple(credit.version_ids[0] for credit in group),
            commits=tuple(dict.fromkeys(key for credit in group for key in credit.commits)),
        )
        for group in skipped.values()
    ]


def get_credits(versions: Iterable[ArtifactVersion]) -> list[AuthorCredit]:
    """Return the authors that these versions list."""
    return [credit for version in versions for credit in _get_credits(version)]


def credit_whole(items: Iterable[tuple[int, ArtifactVersion]]) -> list[AuthorCredit]:
    return [
        replace(credit, part=part) for part, version in items for credit in _get_credits(version)
    ]


def _get_credits(version: ArtifactVersion) -> list[AuthorCredit]:
    trained = version.artifact.kind == ArtifactKind.MODEL
    unnamed = [] if version.vouched_by else [None]
    authors: list[Author] = [*(version.authors or unnamed), *version.authors_named_by]
    vouchers = [
        AuthorCredit(
            pk, str(version), version_ids=(version.pk,), is_voucher=True, part=version.artifact_id
        )
        for pk in version.vouched_by
    ]
    return vouchers + [
        AuthorCredit(
            author,
            str(version),
            was_trained=trained or is_mlflow_user(author),
            version_ids=(version.pk,),
            part=version.artifact_id,
        )
        for author in authors
    ]


def is_mlflow_user(author: Author) -> bool:
    return isinstance(author, Mapping) and bool(author.get(MLFLOW))
