"""Enqueue alert tasks. The periodic sweep picks up any that are lost."""

from typing import Final

from catalog.workers import enqueue

REACT_TO_ALERT_TASK: Final = "signals.react"


def enqueue_reaction(alert_id: int) -> None:
    enqueue.enqueue_task(REACT_TO_ALERT_TASK, alert_id)
