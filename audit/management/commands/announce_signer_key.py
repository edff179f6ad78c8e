"""``manage.py announce_signer_key`` records a new signing key in the audit log."""

from argparse import ArgumentParser
from typing import Any

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from audit.actions.announce_key import announce_verifier_key
from audit.errors import InvalidAuditEvent
from audit.recording.origin import RequestOrigin, use_request_origin


class Command(BaseCommand):
    """The first step of a key rotation. See docs/internals/audit-log.md for the rest."""

    help = "Announce a new signing key in the audit log."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("vkey", help="the public verifier key: name+hash+key")
        parser.add_argument(
            "--by", required=True, metavar="USERNAME", help="the user who rotates the key"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        by = get_user_model().objects.filter(username=options["by"]).first()
        if by is None:
            raise CommandError(f"User {options['by']} does not exist.")
        try:
            with use_request_origin(RequestOrigin("command")):
                receipt = announce_verifier_key(options["vkey"], by=by)
        except InvalidAuditEvent as error:
            raise CommandError(error.message) from error
        self.stdout.write(
            f"Announced as event {receipt.uid}. Now add the new key to the signer's key file."
        )
