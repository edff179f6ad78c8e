"""``manage.py load_demo``: load demo data into an empty installation."""

from contextlib import nullcontext
from datetime import timedelta
from typing import Any, Final

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError
from django.db import transaction
from django.utils import timezone

from audit.origin import Origin, coming_from
from audit.record import record
from catalog.models import Project, the_portal
from catalog.nudges import silence
from devkit.demo.cast import CAST, PASSWORD
from devkit.demo.clock import Today, Yesterday, history_allowed
from devkit.demo.passwords import quick_digests
from devkit.demo.story import Story, tell
from integrations.notifications.models import LogCursor
from portal.audit_events import PortalEvent

RECENT: Final = timedelta(hours=21)


class Command(BaseCommand):
    """Requires the sandbox cluster. Workers and beat must be stopped so that the steps run in order."""

    help = "Load two projects, users, several weeks of history and pending work into an empty installation."

    def handle(self, *args: Any, **options: Any) -> None:
        """Load the demo and print the sign-in instructions to standard output.

        Raises:
            CommandError: projects already exist, or there is no sandbox cluster.
        """
        if Project.objects.exists():
            raise CommandError(
                "Cannot load the demo because this installation already has projects."
            )
        if not settings.SANDBOX_CLUSTER_URL:
            raise CommandError(
                "The demo requires the sandbox cluster. Start Gatehouse with `make run`."
            )
        owner = settings.DATABASE_OWNER_URL
        backdating = history_allowed(owner) if owner else nullcontext()
        with backdating, silence(), quick_digests(), coming_from(Origin("command")):
            self._load(Yesterday() if owner else Today())
        self._introduce()

    def _load(self, clock: Today) -> None:
        scenario = Story(clock, settings.SANDBOX_CLUSTER_URL, settings.SANDBOX_CLUSTER_CREDENTIALS)
        tell(scenario, lambda title: self.stderr.write(f"  · {title}"))
        # Send notifications only for the last day's events, not for the whole history.
        LogCursor.objects.update(origin="before the demo", told_until=timezone.now() - RECENT)
        system_user = the_portal()
        with transaction.atomic(durable=True):
            record(PortalEvent.DEMO_LOADED, subject=system_user, by=system_user)

    def _introduce(self) -> None:
        self.stdout.write(f"Sign in with the password {PASSWORD} as")
        rows = [("admin", "Administrator"), *((user.username, user.job_title) for user in CAST)]
        for username, title in rows:
            self.stdout.write(f"  {username:<8} {title}")
