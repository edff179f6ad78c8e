"""Show and confirm the authors whom people added to a version."""

from typing import NamedTuple

from catalog.artifacts.author_statements import (
    get_declarer_ids,
    get_declarers,
    get_stated_positions,
    is_confirmed,
)
from catalog.artifacts.authors import is_vouched_name, without_vouched_mark
from catalog.models import ArtifactVersion, User


class StatementRow(NamedTuple):
    position: int
    authors: list[dict[str, str]]
    """The one author, as ``releases/authors.html`` expects it."""
    declarers: list[str]
    is_confirmed: bool
    is_own: bool


def get_stated_authors(version: ArtifactVersion, position: str) -> list[dict[str, str]]:
    """Return the author to confirm, if any. Confirming a job's claim makes it the user's own statement."""
    if position not in map(str, get_stated_positions(version)):
        return []
    return [without_vouched_mark(version.authors[int(position)])]


def list_statements(version: ArtifactVersion, viewer: User) -> list[StatementRow]:
    """Run one query if there are any."""
    by_position = {
        position: get_declarers(version, position) for position in get_stated_positions(version)
    }
    users = User.objects.in_bulk(
        [row[0] for declarers in by_position.values() for row in declarers]
    )
    return [
        StatementRow(
            position,
            [version.authors[position]],
            [users[pk].display_name for pk in get_declarer_ids(declarers)],
            is_confirmed(declarers) and not is_vouched_name(version.authors[position]),
            is_own=viewer.pk in get_declarer_ids(declarers),
        )
        for position, declarers in by_position.items()
    ]
