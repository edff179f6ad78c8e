"""``manage.py sync_advisories`` is the process that a worker starts for a synchronization."""

import os
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand

from audit.recording.origin import RequestOrigin, use_request_origin
from deployments.advisories.lease import FeedLease
from deployments.advisories.models import FeedSettings
from deployments.advisories.sync import synchronize


class Command(BaseCommand):
    """Runs at a low priority, so that deployments get the processor first."""

    help = "Synchronize the advisory feeds that are due. Workers run this command."
    requires_system_checks = []

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("holder", help="the holder of the lease that the worker acquired")

    def handle(self, *args: Any, **options: Any) -> None:
        os.nice(10)
        if row := FeedSettings.objects.filter(enabled=True, lease_holder=options["holder"]).first():
            with use_request_origin(RequestOrigin("worker")):
                synchronize(FeedLease(row))
