"""The Celery beat scheduler for periodic tasks."""

from typing import Any

from celery.beat import PersistentScheduler


class ClockSafeScheduler(PersistentScheduler):
    """A scheduler that keeps running tasks when the system clock is set back.

    Celery compares the clock with each task's last run (``schedule.is_due``). A last run in the
    future would delay the task until the clock catches up.
    """

    def tick(self, *args: Any, **kwargs: Any) -> float:
        """Reset any last run in the future to the current time."""
        entries = self.schedule.values()
        future_entries = [
            entry
            for entry in entries
            if entry.last_run_at and entry.last_run_at > entry.default_now()
        ]
        for future_entry in future_entries:
            future_entry.last_run_at = future_entry.default_now()
        if future_entries:
            self.populate_heap()
        seconds: float = super().tick(*args, **kwargs)
        return seconds
