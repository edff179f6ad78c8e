"""Add authors who were missing when a version was registered."""

from collections.abc import Mapping, Sequence

from django.db import transaction

from audit.recording.record import record
from catalog.artifacts.authors import MAX_AUTHORS, format_authors, validate_authors
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import collect_field_errors, raise_if_errors
from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion, User
from catalog.permissions import Permission, require_permission
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task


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
    version = lock_row(version)
    project = version.artifact.project
    require_permission(Permission.REGISTER_ARTIFACT, by, project)
    version.authors_since = authors_since or version.authors_since
    submitted, errors = validate_authors(authors)
    raise_if_errors(errors | collect_field_errors(version, "authors_since"))
    new_authors = [author for author in submitted if author not in version.authors]
    _validate_new_authors(version, new_authors, authors_since)
    version.authors = [*version.authors, *new_authors]
    version.authors_named_by = sorted({*version.authors_named_by, by.pk})
    version.save(update_fields=["authors", "authors_since", "authors_named_by"])
    record(
        CatalogEvent.AUTHORS_ADDED,
        subject=version,
        by=by,
        private={"authors": format_authors(new_authors) or "nobody else"},
        number_of_authors=len(version.authors),
        authors_since=version.authors_since,
    )
    enqueue_task(REEVALUATE_PROJECT_TASK, project.pk)
    return version


def _validate_new_authors(
    version: ArtifactVersion, new_authors: Sequence[Mapping[str, str]], authors_since: str
) -> None:
    if not new_authors and not authors_since:
        raise InvalidInput.for_field("authors", f"{version} already lists all of these authors.")
    if len(version.authors) + len(new_authors) > MAX_AUTHORS:
        raise InvalidInput.for_field(
            "authors", f"A version can have at most {MAX_AUTHORS} authors."
        )
    if not version.authors and not new_authors:
        raise InvalidInput.for_field("authors", f"{version} has no authors yet. Add at least one.")
