"""Choose the commit ranges whose authors count for a change."""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY
from catalog.models import ArtifactVersion, CommitList
from catalog.models.artifact import NULL_COMMIT
from models_registry.models import Voucher
from releases.contents.author_credits import SCRIPTS, VALUES
from releases.contents.source_ranges import SourceRange
from releases.contents.version_changes import VersionChange

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def find_source_ranges(context: "ChangeContext") -> list[SourceRange]:
    ranges = [row for step in context.steps for row in _find_item_ranges(context, step)]
    ranges += _find_whole_ranges(context)
    ranges += _find_training_ranges(context)
    ranges += _find_values_ranges(context)
    ranges += _find_script_ranges(context)
    return ranges


def _find_item_ranges(context: "ChangeContext", step: VersionChange) -> Iterator[SourceRange]:
    history, version = context.release_history, step.to
    rows = history.get_included(step)
    if not rows:
        return
    deployed = next((row.version for row in step.present if row.is_certain), None)
    repositories = (version.repository, *([deployed.repository] if deployed else ()))
    source = SourceRange(
        version.artifact_id, str(version), version, repositories, "", version.commit
    )
    if deployed and deployed.commit and version.artifact_id not in history.returning:
        yield source._replace(base=deployed.commit)
    elif version.commit:
        oldest = min(rows, key=lambda row: row.node.pk)
        yield from _start_at(source, oldest.version, oldest.listed)


def _find_whole_ranges(context: "ChangeContext") -> Iterator[SourceRange]:
    """A model from a registry lists no commits, and has no range."""
    items = [(part, version) for part, version in context.release_history.whole if version.commit]
    lists = CommitList.objects.in_bulk([version.pk for _, version in items])
    for part, version in items:
        if version.pk in lists:
            source = SourceRange(
                part, str(version), version, (version.repository,), "", version.commit
            )
            yield from _start_at(source, version, lists[version.pk].commits)


def _find_training_ranges(context: "ChangeContext") -> Iterator[SourceRange]:
    """A job that vouched for a model ran the commits since the deployed model's job."""
    parts = {part for part, _ in context.release_history.whole}
    steps = [row for row in context.steps if row.to.artifact_id in parts and row.to.vouched_commit]
    jobs = Voucher.objects.filter(
        digest__in=[step.to.digest for step in steps],
        version__model__registry__project=context.project,
        problem="",
    )
    repositories = dict(jobs.exclude(repository="").values_list("commit", "repository"))
    for step in steps:
        version, head = step.to, step.to.vouched_commit
        base = next((row.version.vouched_commit for row in step.present if row.is_certain), "")
        if head in repositories and head != base:
            yield SourceRange(
                version.artifact_id,
                str(version),
                version,
                (repositories[head],),
                base or head,
                head,
                has_all_paths=version.artifact.name not in context.project.source_paths,
            )


def _find_values_ranges(context: "ChangeContext") -> Iterator[SourceRange]:
    commits, reported = context.values_history.commits, context.change_request.values_source
    if not (commits and reported):
        return
    source = SourceRange(
        VALUES,
        VALUES,
        context.versions[0],
        (reported["repository"],),
        reported["authors_since"],
        reported["commit"],
        has_all_paths=True,
    )
    if source.base:
        yield source
    else:  # the list is the file's history
        yield from _start_with_oldest(source._replace(only={row["id"] for row in commits}), commits)


def _find_script_ranges(context: "ChangeContext") -> Iterator[SourceRange]:
    scripts = context.target.scripts
    if scripts is None:
        return
    version = next(iter(scripts.versions), context.versions[0])
    repositories = [row.repository for row in (*scripts.versions, *context.versions)]
    source = SourceRange(
        SCRIPTS,
        SCRIPTS,
        version,
        tuple(dict.fromkeys(filter(None, repositories))) or ("",),
        context.target.deployed_commit,
        context.target.script_commit,
        has_all_paths=not scripts.versions,
    )
    if source.base:
        yield source
    elif scripts.versions:
        yield from _start_at(source, scripts.versions[-1], scripts.commits)


def _start_at(
    source: SourceRange, oldest: ArtifactVersion, commits: Sequence[Mapping[str, Any]]
) -> Iterator[SourceRange]:
    """Start where the history of the oldest version starts."""
    since = oldest.authors_since if oldest.registered_since is None else oldest.registered_since
    base = oldest.starting_commit if since in {"", NULL_COMMIT} else since
    if base:
        yield source._replace(base=base)
    else:
        yield from _start_with_oldest(source, commits)


def _start_with_oldest(
    source: SourceRange, commits: Sequence[Mapping[str, Any]]
) -> Iterator[SourceRange]:
    """A comparison leaves out its base, so the oldest commit is a range of its own."""
    ids = [row["id"] for row in commits if BEFORE_STARTING_COMMIT_KEY not in row]
    oldest = ids[-1] if ids else source.head
    yield source._replace(base=oldest)
    if oldest != source.head:
        yield source._replace(base=oldest, head=oldest, is_start=True)
