"""The task that maintains the search index."""

from typing import Final

from celery import shared_task

from audit.search.indexing import BATCH_SIZE, index_next_batch

_MAX_BATCHES: Final = 50
"""Limited so that a backlog does not monopolize a worker."""


@shared_task(name="audit.index_words", soft_time_limit=300)
def update_search_index() -> None:
    """Add new entries to the search index."""
    for _ in range(_MAX_BATCHES):
        if index_next_batch() < BATCH_SIZE:
            return
