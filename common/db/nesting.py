"""Combine several actions in one transaction, or keep them apart."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from django.db import transaction


def call_nested[T](action: Callable[[], T]) -> T:
    """Call an action inside the current transaction, where its durable block becomes a savepoint.

    Django has no public way to nest a durable block. It is safe here because actions have no side
    effects before the commit, and nothing is reported before then.
    """
    connection: Any = transaction.get_connection()
    outer_blocks, connection.atomic_blocks = connection.atomic_blocks, []
    try:
        return action()
    finally:
        connection.atomic_blocks = outer_blocks


@contextmanager
def commit_separately() -> Iterator[None]:
    """Let each action in the block commit and release its locks, even under an idempotency key.

    Such a request runs in one transaction, with autocommit off. This commits that transaction and starts
    another after the block, so the whole request must be safe to repeat.
    """
    if transaction.get_autocommit() or transaction.get_connection().in_atomic_block:
        yield
        return
    transaction.commit()
    transaction.set_autocommit(True)
    try:
        yield
    finally:
        transaction.set_autocommit(False)
