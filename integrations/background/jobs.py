"""Background jobs of the notifier process. An app defines ``JOB`` in its ``notifier_job.py``."""

from collections.abc import Sequence
from functools import cache
from typing import Protocol

from common.plugins import load_app_modules


class NotifierJob(Protocol):
    """Recurring work for many recipients, each processed independently."""

    name: str

    def discover_work(self) -> None:
        """Discover new work. Called twice a second, so it must be one fast query when idle."""

    def get_due_ids(self) -> Sequence[int]:
        """Return the IDs of the recipients that have work due."""

    def run(self, pk: int, *, worker: str) -> None:
        """Process one recipient. Runs in its own thread."""


@cache
def get_notifier_jobs() -> Sequence[NotifierJob]:
    """Return the jobs of all installed apps."""
    return [module.JOB for module in load_app_modules("notifier_job")]
