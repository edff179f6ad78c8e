"""``manage.py note_backup``: run at the end of a backup job to report its result."""

from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand
from django.db import transaction

from audit.recording.origin import RequestOrigin, use_request_origin
from audit.recording.record import record
from catalog.models import get_system_user
from portal.audit_events import PortalEvent


class Command(BaseCommand):
    """Record a backup's result. Gatehouse monitors backups but does not create them."""

    help = "Record a completed backup, so that /system/ and /metrics can report overdue backups."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--failed", action="store_true", help="record the backup as failed")

    def handle(self, *args: Any, **options: Any) -> None:
        system_account, failed = get_system_user(), options["failed"]
        event = PortalEvent.BACKUP_FAILED if failed else PortalEvent.BACKED_UP
        with use_request_origin(RequestOrigin("command")), transaction.atomic(durable=True):
            record(
                event,
                subject=system_account,
                by=system_account,
                outcome="failure" if failed else "success",
            )
