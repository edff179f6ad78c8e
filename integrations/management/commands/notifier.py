"""``manage.py notifier``: deliver notifications and run the other integration jobs."""

import logging
import signal
import sys
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand

from integrations.background.notifier import Notifier


class Command(BaseCommand):
    """Runs until SIGTERM or SIGINT."""

    help = "Deliver notifications by email, Slack, Teams and signed webhooks."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--once", action="store_true", help="send the messages that are due, then exit"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        logging.basicConfig(stream=sys.stdout, format="%(levelname)s %(message)s")
        notifier = Notifier()
        if options["once"]:
            notifier.run_once()
            return
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: notifier.stopping.set())
        notifier.run()
