"""Add authors who were missing when a version was registered."""

from collections.abc import Mapping, Sequence

from django.db import transaction

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authors import MOST_AUTHORS, check_authors, in_words
from catalog.errors import InvalidInput
from catalog.locking import locked
from catalog.models import ArtifactVersion, User
from catalog.nudges import REEVALUATE_PROJECT, nudge
from catalog.permissions import Permission, require
from catalog.validation import complaints_of, refuse


@transaction.atomic(durable=True)
def add_authors(
    version: ArtifactVersion,
    *,
    authors: Sequence[Mapping[str, str]],
    authors_since: str = "",
    by: User,
) -> ArtifactVersion:
    """Add authors to a version. Authors cannot be removed, and the user who adds them cannot approve it.

    Args:
        authors_since: the commit after which the author list is now complete.

    Raises:
        NotPermitted: without ``register_artifact`` in the project.
        InvalidInput: no author is new, or a field is invalid.
    """
    version = locked(version)
    project = version.artifact.project
    require(Permission.REGISTER_ARTIFACT, by, project)
    version.authors_since = authors_since or version.authors_since
    submitted, errors = check_authors(authors)
    refuse(errors | complaints_of(version, "authors_since"))
    new_authors = [author for author in submitted if author not in version.authors]
    _refuse_what_says_nothing(version, new_authors, authors_since)
    version.authors = [*version.authors, *new_authors]
    version.authors_named_by = sorted({*version.authors_named_by, by.pk})
    version.save(update_fields=["authors", "authors_since", "authors_named_by"])
    record(
        CatalogEvent.AUTHORS_ADDED,
        subject=version,
        by=by,
        private={"authors": in_words(new_authors) or "nobody else"},
        number_of_authors=len(version.authors),
        authors_since=version.authors_since,
    )
    nudge(REEVALUATE_PROJECT, project.pk)
    return version


def _refuse_what_says_nothing(
    version: ArtifactVersion, new_authors: Sequence[Mapping[str, str]], authors_since: str
) -> None:
    if not new_authors and not authors_since:
        raise InvalidInput.of("authors", f"{version} already lists all of these authors.")
    if len(version.authors) + len(new_authors) > MOST_AUTHORS:
        raise InvalidInput.of("authors", f"A version can have at most {MOST_AUTHORS} authors.")
    if not version.authors and not new_authors:
        raise InvalidInput.of("authors", f"{version} has no authors yet. Add at least one.")
