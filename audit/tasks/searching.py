"""The task that maintains the search index."""

from typing import Final

from celery import shared_task

from audit.search.indexing import BATCH, index_more

_BATCHES: Final = 50
"""Limited so that a backlog does not monopolize a worker."""


@shared_task(name="audit.index_words", soft_time_limit=300)
def index_words() -> None:
    """Add new entries to the search index."""
    for _ in range(_BATCHES):
        if index_more() < BATCH:
            return
