"""Put what forges told into what a change request shows of its commits."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from django.db.models import Q

from catalog.models import ArtifactVersion
from integrations.forges.models import Comparison, Repository
from integrations.forges.registry import known_forges
from integrations.forges.steps import CommitStep, steps_of
from releases.commits import Commit, Commits, Reference


def with_forge_details(
    sent: Commits,
    versions: Iterable[tuple[ArtifactVersion, int | None]],
    repositories: Sequence[Repository],
) -> Commits:
    """Return what the pipeline sent with what forges know better; two queries.

    Where a forge compared the two commits, that is exactly what is new; what the pipeline sent is the way it
    took from version to version.
    """
    steps = list(steps_of(versions, repositories))
    compared = _compared(steps)
    commits = replace(sent)
    for step in steps:
        repository = step.repository
        if repository is None:
            _once(
                commits.notes,
                f"{step.artifact} was built from a repository that the project does not name, so that no "
                "forge is asked for its pull requests.",
            )
        elif found := compared.get((repository.pk, step.base, step.head)):
            _take(commits, step.artifact, repository, found)
        elif repository.trouble:
            _once(commits.notes, repository.trouble)
    new = {each.id for each in commits.new}
    commits.taken_back = [each for each in commits.taken_back if each.id not in new]
    return commits


def _compared(steps: Iterable[CommitStep]) -> Mapping[tuple[int, str, str], Comparison]:
    wanted = Q(pk=None)
    for step in steps:
        if step.repository:
            wanted |= Q(repository=step.repository, base=step.base, head=step.head)
    found = Comparison.objects.filter(wanted)
    return {(each.repository_id, each.base, each.head): each for each in found}


def _take(commits: Commits, artifact: str, repository: Repository, compared: Comparison) -> None:
    if compared.missing:
        _once(commits.notes, compared.missing)
    if compared.commits or compared.taken_back:
        address = repository.address
        commits.new = _instead(commits.new, compared.commits, artifact, address)
        commits.taken_back = _instead(commits.taken_back, compared.taken_back, artifact, address)
        commits.unlisted = [each for each in commits.unlisted if each != artifact]
    merges = known_forges()[repository.forge].merges
    for each in compared.merged:
        _once(commits.merged, Reference(**each, kind=merges))
    for each in compared.tickets:
        _once(commits.tickets, Reference(**each, kind="ticket"))


def _instead(
    listed: Iterable[Commit], given: Iterable[dict[str, str]], artifact: str, repository: str
) -> list[Commit]:
    """Return the commits with these as the artifact's, in place of those that were listed for it."""
    found = {
        each["id"]: Commit(each["id"], each["title"], repository, [artifact]) for each in given
    }
    for each in listed:
        others = [name for name in each.artifacts if name != artifact]
        if each.id in found:
            found[each.id].artifacts += others
        elif others:
            found[each.id] = replace(each, artifacts=others)
    return list(found.values())


def _once(listed: list[Any], one: str | Reference) -> None:
    if one not in listed:
        listed.append(one)
