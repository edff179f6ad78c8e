"""``manage.py refused_entries`` lists rejected entries and resolves their alert."""

from argparse import ArgumentParser
from typing import Any

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from audit.actions.resolve_rejected import resolve_rejected_entries
from audit.errors import InvalidAuditEvent
from audit.integrity.rejected_entries import describe_rejection, get_unreviewed_rejections
from audit.recording.origin import RequestOrigin, use_request_origin


class Command(BaseCommand):
    """See docs/internals/audit-log.md for how to investigate rejected entries."""

    help = "List the entries that the audit log rejected, or mark them as reviewed."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--settle",
            metavar="REASON",
            help="mark the entries as reviewed, stating the cause and the action taken",
        )
        parser.add_argument("--by", metavar="USERNAME", help="the user who reviewed the entries")

    def handle(self, *args: Any, **options: Any) -> None:
        if options["settle"] is None:
            rejections = get_unreviewed_rejections()
            for rejection in rejections:
                self.stdout.write(describe_rejection(rejection))
            self.stdout.write(f"{len(rejections)} rejected entries need review.")
            return
        by = get_user_model().objects.filter(username=options["by"]).first()
        if by is None:
            raise CommandError(
                f"User {options['by']} does not exist. Pass an existing user with --by USERNAME."
            )
        try:
            with use_request_origin(RequestOrigin("command")):
                receipts = resolve_rejected_entries(options["settle"], by=by)
        except InvalidAuditEvent as error:
            raise CommandError(error.message) from error
        events = ", ".join(str(receipt.uid) for receipt in receipts)
        self.stdout.write(
            f"Recorded as event {events}. The alert will be resolved within a minute."
        )
