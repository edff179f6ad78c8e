"""``manage.py note_backup``: the last line of the operator's backup job."""

from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand
from django.db import transaction

from audit.origin import Origin, coming_from
from audit.record import record
from catalog.models import the_portal
from portal.audit_events import PortalEvent


class Command(BaseCommand):
    """The portal makes no backups; it says when nobody else does."""

    help = "Record that a backup was made, so that /system/ and /metrics say when one is overdue."

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Say what may be asked for."""
        parser.add_argument("--failed", action="store_true", help="record that it failed")

    def handle(self, *args: Any, **options: Any) -> None:
        """Record it."""
        portal, failed = the_portal(), options["failed"]
        event = PortalEvent.BACKUP_FAILED if failed else PortalEvent.BACKED_UP
        with coming_from(Origin("command")), transaction.atomic(durable=True):
            record(event, subject=portal, by=portal, outcome="failure" if failed else "success")
