"""Find the authors of every commit that a release adds to an environment.

A version lists its authors since the previous version. If earlier versions were never deployed to
the environment, their commits are deployed now too. The previous version is the one with the base
commit that CI reported or, without one, the version registered before.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, TypeAlias

import orjson

from catalog.artifacts.authors import (
    MLFLOW,
)
from catalog.artifacts.identity import find_earlier_registrations
from catalog.models import ArtifactKind, ArtifactVersion, User, UserKind
from common.db.raw_sql import fetch_rows
from releases.contents.included_versions import INCLUDED_VERSIONS_SQL, NON_CUMULATIVE_KINDS
from releases.contents.version_changes import VersionChange

_SKIPPED_AUTHORS_SQL: Final = f"""
WITH RECURSIVE {INCLUDED_VERSIONS_SQL}, told AS (
    SELECT n.item, v.id, v.version, author
    FROM brought n JOIN catalog_artifactversion v USING (id)
    LEFT JOIN LATERAL jsonb_array_elements(v.authors) author ON true
    WHERE n.id <> n.item
    UNION ALL
    SELECT n.item, v.id, v.version, to_jsonb(teller)
    FROM brought n JOIN catalog_artifactversion v USING (id), unnest(v.authors_named_by) teller
    WHERE n.id <> n.item
)
SELECT DISTINCT ON (item, author) item, version, author::text, array_agg(id) OVER (PARTITION BY item, author)
FROM told ORDER BY item, author, id DESC
"""  # noqa: S608 -- composed of constants


Author: TypeAlias = Mapping[str, str] | int | None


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


@dataclass(frozen=True)
class ChangeHistory:
    """What a release adds to an environment.

    Attributes:
        versions: the versions that it adds or includes.
        commits: ID → title of the commits that it adds.
    """

    credits: Sequence[AuthorCredit]
    versions: Sequence[ArtifactVersion]
    commits: Mapping[str, str]


def find_change_history(environment_id: int, steps: Sequence[VersionChange]) -> ChangeHistory:  # noqa: ARG001
    """Return the versions, commits and authors that the release adds to the environment."""
    versions = [step.to for step in steps if step.changes_content]
    return ChangeHistory(
        [*get_credits(step.to for step in steps), *_find_skipped_version_authors(steps)],
        versions,
        {version.commit: "" for version in versions if version.commit},
    )


def get_credits(versions: Iterable[ArtifactVersion]) -> list[AuthorCredit]:
    """Return the authors that these versions list."""
    return [credit for version in versions for credit in _get_credits(version)]


def _find_skipped_version_authors(steps: Iterable[VersionChange]) -> list[AuthorCredit]:
    """Return the authors of the earlier versions that the release includes.

    Those are skipped versions, and earlier registrations of the same digest under any name.
    """
    by_id = {step.to.pk: step for step in steps}
    changed = [step.to for step in by_id.values() if step.changes_content]
    deployed = {pk: _get_deployed_version(step) for pk, step in by_id.items()}
    replaced = [row for pk, row in deployed.items() if row and row.pk != pk]
    originals, firsts = find_earlier_registrations(changed), find_earlier_registrations(replaced)
    # A person's new label for a digest says nothing about where it stands in the history, or who wrote it.
    manual = _find_manually_registered(
        [row for row in (*changed, *replaced) if originals.get(row.pk) or firsts.get(row.pk)]
    )
    repeated = [
        replace(credit, is_from_skipped_version=True)
        for pk, versions in originals.items()
        for version in versions
        for credit in _get_credits(version)
        if credit.author is not None or pk in manual
    ]

    def get_start(row: ArtifactVersion | None) -> int | None:
        if row is None:
            return None
        labels = firsts.get(row.pk, ()) if row.pk in manual else ()
        return next((other.pk for other in labels if other.artifact_id == row.artifact_id), row.pk)

    walks = [
        (version, get_start(deployed[pk]))
        for pk, step in by_id.items()
        for version in (step.to, *originals.get(pk, ()))
        if version.artifact_id == step.to.artifact_id
        and version.artifact.kind not in NON_CUMULATIVE_KINDS
    ]
    if not walks:
        return repeated
    names = {version.pk: version.artifact.name for version, _ in walks}
    params = {"ours": list(names), "theirs": [theirs for _, theirs in walks], "furthest": None}
    return repeated + [
        AuthorCredit(
            orjson.loads(author) if author else None,
            f"{names[to]} {label}",
            is_from_skipped_version=True,
            version_ids=tuple(ids),
        )
        for to, label, author, ids in fetch_rows(_SKIPPED_AUTHORS_SQL, params)
    ]


def _find_manually_registered(versions: Sequence[ArtifactVersion]) -> set[int]:
    """Return the IDs of the versions that a person registered, also with an unconfirmed credential."""
    if not versions:
        return set()
    people = User.objects.filter(
        pk__in=[version.registered_by_id for version in versions], kind=UserKind.PERSON
    )
    ids = set(people.values_list("pk", flat=True))
    return {row.pk for row in versions if row.registered_by_id in ids or not row.is_confirmed}


def _get_deployed_version(step: VersionChange) -> ArtifactVersion | None:
    certain = next((deployed.version for deployed in step.present if deployed.is_certain), None)
    if certain is not None and certain.digest == step.to.digest:
        return step.to
    return certain


def _get_credits(version: ArtifactVersion) -> list[AuthorCredit]:
    trained = version.artifact.kind == ArtifactKind.MODEL
    authors: list[Author] = [*(version.authors or [None]), *version.authors_named_by]
    return [
        AuthorCredit(
            author,
            str(version),
            was_trained=trained or is_mlflow_user(author),
            version_ids=(version.pk,),
        )
        for author in authors
    ]


def is_mlflow_user(author: Author) -> bool:
    return isinstance(author, Mapping) and bool(author.get(MLFLOW))
