"""``manage.py replay_destination siem --from 4711 --by alice``: resend part of the audit log."""

from argparse import ArgumentParser
from typing import Any

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from assurance.destinations.actions.replay import replay_destination
from audit.recording.origin import RequestOrigin, use_request_origin
from audit.streaming.errors import StreamingError
from audit.streaming.models import Destination


class Command(BaseCommand):
    """The command-line equivalent of Replay on a destination's page."""

    help = "Resend audit log entries to a streaming destination, starting at an index."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("name", help="name of the destination")
        parser.add_argument("--from", dest="index", type=int, required=True, metavar="INDEX")
        parser.add_argument(
            "--by", required=True, metavar="USERNAME", help="username of an administrator"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Rewind the destination's cursor.

        Raises:
            CommandError: The user or destination does not exist, or the replay is rejected.
        """
        by = get_user_model().objects.filter(username=options["by"]).first()
        if by is None:
            raise CommandError(f"User {options['by']} does not exist.")
        destination = Destination.objects.filter(name=options["name"]).first()
        if destination is None:
            raise CommandError(f"Destination {options['name']} does not exist.")
        try:
            with use_request_origin(RequestOrigin("command")):
                replay_destination(destination.pk, from_index=options["index"], by=by)
        except StreamingError as error:
            raise CommandError(error.message) from error
        self.stdout.write(
            f"Replaying the audit log to {destination} from entry {options['index']}."
        )
