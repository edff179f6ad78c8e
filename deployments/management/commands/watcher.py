"""``manage.py watcher``: monitor the live state of Kubernetes targets."""

import logging
import signal
import sys
from typing import Any

from django.core.management.base import BaseCommand

from deployments.runner.watcher import WatcherProcess


class Command(BaseCommand):
    """Runs until SIGTERM or SIGINT."""

    help = "Watch every Kubernetes target and record its live state."

    def handle(self, *args: Any, **options: Any) -> None:
        logging.basicConfig(stream=sys.stdout, format="%(levelname)s %(message)s")
        watcher = WatcherProcess()
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: watcher.stop())
        watcher.run()
