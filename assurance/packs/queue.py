"""Enqueue pack builds."""

from typing import Final

from catalog.workers import enqueue

BUILD_PACK_TASK: Final = "audit.build_pack"


def enqueue_pack_build(pack_id: int) -> None:
    """Enqueue the build after the current transaction commits."""
    enqueue.enqueue_task(BUILD_PACK_TASK, pack_id)
