"""Start and end delegated roles as absences start and end."""

from itertools import chain

from django.db import transaction

from catalog.deputies import settle, to_begin, to_end
from catalog.locking import locked
from catalog.models import Project


def settle_deputies() -> int:
    """Start and end all due delegations, one transaction per project, and return their number."""
    due = chain(
        *(
            delegations.values_list("stands_for__project", flat=True)
            for delegations in (to_begin(), to_end())
        )
    )
    return sum(_settle_in(project) for project in sorted(set(due)))


@transaction.atomic(durable=True)
def _settle_in(project_id: int) -> int:
    return settle(locked(Project(pk=project_id)))
