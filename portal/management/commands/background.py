"""``manage.py background`` runs the scheduler, watcher, notifier, streamer and courier."""

import logging
import os
import signal
import sys
from argparse import ArgumentParser
from collections.abc import Callable
from typing import Any, Final

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError

from audit.status.trust import InvalidWitnessPolicy, load_witness_policy
from audit.streaming.streamer import Streamer
from audit.witness.cosigning import CosignatureCollector
from deployments.runner.watcher import WatcherProcess
from integrations.background.notifier import Notifier
from portal.background.courier import ElectedCourier
from portal.background.scheduler import Scheduler
from portal.background.supervisor import Service, Supervisor
from portal.replicas.startup import wait_until_admitted
from portal.runtime.broker import require_unsharded_broker

log = logging.getLogger("gatehouse.background")


def _create_courier() -> Service:
    try:
        policy = load_witness_policy()
    except InvalidWitnessPolicy as error:
        raise CommandError(str(error)) from error
    if (policy or settings.TIMESTAMP_URL) and not settings.DATABASE_SIGNER_URL:
        raise CommandError(
            "Set DATABASE_SIGNER_URL, which the courier needs to store cosignatures and "
            "timestamps, or run the courier elsewhere and pass --without courier."
        )
    return ElectedCourier(
        CosignatureCollector(policy, settings.DATABASE_SIGNER_URL) if policy else None
    )


SERVICES: Final[dict[str, Callable[[], Service]]] = {
    "beat": Scheduler,
    "watcher": WatcherProcess,
    "notifier": Notifier,
    "streamer": Streamer,
    "courier": _create_courier,
}


class Command(BaseCommand):
    """Runs until SIGTERM or SIGINT. Exits with status 1 if a service hangs."""

    help = "Run beat, the watcher, the notifier, the streamer and the courier. Safe to run twice."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--without",
            action="append",
            default=[],
            choices=SERVICES,
            help="leave out a service that runs separately; can be repeated",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        logging.basicConfig(stream=sys.stdout, format="%(levelname)s %(message)s")
        require_unsharded_broker()
        wait_until_admitted("background")
        supervisor = Supervisor(
            {name: create() for name, create in SERVICES.items() if name not in options["without"]}
        )
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: supervisor.stopping.set())
        if hanging := supervisor.run():
            log.error("Exiting, because these services hang: %s.", ", ".join(hanging))
            os._exit(1)  # a normal exit would wait for their thread pools
