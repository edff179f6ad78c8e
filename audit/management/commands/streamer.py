"""``manage.py streamer`` sends the log to its destinations."""

import logging
import signal
import sys
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand

from audit.streaming.streamer import Streamer


class Command(BaseCommand):
    """Runs until SIGTERM or SIGINT."""

    help = "Send sealed audit log entries to the configured streaming destinations."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--once", action="store_true", help="send pending entries and exit")

    def handle(self, *args: Any, **options: Any) -> None:
        logging.basicConfig(stream=sys.stdout, format="%(levelname)s %(message)s")
        streamer = Streamer()
        if options["once"]:
            streamer.once()
            return
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: streamer.stopping.set())
        streamer.run()
