"""Start the periodic tasks of `portal.celery`. Any number of schedulers can run at once.

Each run of a task is claimed in the database, so exactly one scheduler starts it, and a restarted
scheduler catches up on what is due.
"""

import logging
import threading
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

from celery.schedules import BaseSchedule
from celery.schedules import schedule as interval
from django.db import DatabaseError, close_old_connections, transaction
from django.utils import timezone
from kombu.exceptions import OperationalError

from audit.reading.activity import ActivityMonitor
from portal.celery import app
from portal.models import BackgroundJob

POLL_INTERVAL_SECONDS: Final = 5.0
"""Every task's interval is a multiple of this."""
QUIET_AFTER_SECONDS: Final = 30.0
QUIET_INTERVALS: Final = {
    "deployments.sweep": 10.0,
    "deployments.sweep_model_metrics": 30.0,
    "models_registry.sweep": 30.0,
    "models_registry.sweep_retraining": 30.0,
    "releases.sweep_status_tags": 60.0,
    "admission.sweep": 15.0,
    "advisories.sweep": 30.0,
    "trains.sweep": 15.0,
    "audit.index_words": 60.0,
    "audit.sweep_packs": 60.0,
    "audit.sweep_receipts": 60.0,
    "catalog.sweep_erasures": 60.0,
    "catalog.sweep_derived_tables": 120.0,
    "signals.sweep": 60.0,
}
"""Longer intervals while no audit event is recorded. Actions record one when they send a message,
so a lost message is still recovered at the usual interval."""
MAX_CLOCK_SKEW: Final = timedelta(seconds=30)
"""A last run further in the future than this means that the clock was set back."""

log = logging.getLogger("gatehouse.scheduler")


@dataclass
class Scheduler:
    """Runs until stopped, and survives database and broker outages."""

    stopping: threading.Event = field(default_factory=threading.Event)

    def run(self) -> None:
        """Start due tasks until stopped."""
        activity = ActivityMonitor(active_seconds=QUIET_AFTER_SECONDS)
        while not self.stopping.is_set():
            try:
                close_old_connections()
                self.run_once(is_quiet=not activity.is_active())
            except (DatabaseError, OperationalError) as error:
                log.warning("Periodic tasks are postponed: %s", str(error).strip())
            self.stopping.wait(POLL_INTERVAL_SECONDS)

    def run_once(self, *, is_quiet: bool = False) -> list[str]:
        """Start the due tasks that no other scheduler has started, and return their names."""
        last_runs = dict(BackgroundJob.objects.values_list("name", "last_run_at"))
        started = []
        for entry in app.conf.beat_schedule.values():
            task, when = entry["task"], entry["schedule"]
            if is_quiet:
                when = QUIET_INTERVALS.get(task, when)
            if task not in last_runs:
                BackgroundJob.objects.get_or_create(name=task)
            elif _is_due(when, last_runs[task]) and _start(task, last_runs[task]):
                started.append(task)
        return started


def _is_due(when: float | BaseSchedule, last_run_at: datetime) -> bool:
    schedule = when if isinstance(when, BaseSchedule) else interval(when, app=app)
    return last_run_at > timezone.now() + MAX_CLOCK_SKEW or schedule.is_due(last_run_at).is_due


@transaction.atomic
def _start(task: str, last_run_at: datetime) -> bool:
    """Claim this run and send it. If the broker is unavailable, the claim is rolled back."""
    unclaimed = BackgroundJob.objects.filter(name=task, last_run_at=last_run_at)
    if not unclaimed.update(last_run_at=timezone.now()):
        return False
    app.send_task(task, ignore_result=True)
    return True
