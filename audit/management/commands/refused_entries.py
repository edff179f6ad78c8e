"""``manage.py refused_entries`` lists rejected entries and resolves their alert."""

from argparse import ArgumentParser
from typing import Any

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from audit.actions.settle_refused import settle_refused
from audit.completeness.refused import in_words, refused_entries
from audit.errors import NotRecordable
from audit.origin import Origin, coming_from


class Command(BaseCommand):
    """See docs/audit-log.md for how to investigate rejected entries."""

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
            rejections = refused_entries()
            for rejection in rejections:
                self.stdout.write(in_words(rejection))
            self.stdout.write(f"{len(rejections)} rejected entries need review.")
            return
        by = get_user_model().objects.filter(username=options["by"]).first()
        if by is None:
            raise CommandError(
                f"User {options['by']} does not exist. Pass an existing user with --by USERNAME."
            )
        try:
            with coming_from(Origin("command")):
                receipts = settle_refused(options["settle"], by=by)
        except NotRecordable as error:
            raise CommandError(error.sentence) from error
        events = ", ".join(str(receipt.uid) for receipt in receipts)
        self.stdout.write(
            f"Recorded as event {events}. The alert will be resolved within a minute."
        )
