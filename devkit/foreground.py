"""Run a deployment in the current process, for the demo loader and tests, which have no worker."""

import time

from django.utils import timezone

from deployments.executors.work import MAX_POLL_INTERVAL
from deployments.runner.deploy import run_deployment


def deploy_and_wait(number: int, *, worker: str) -> None:
    """Run the deployment until it ends or has to wait longer than a poll interval, such as for a user."""
    while resume_at := run_deployment(number, worker=worker):
        delay = resume_at - timezone.now()
        if delay > MAX_POLL_INTERVAL:
            return
        time.sleep(max(delay.total_seconds(), 0))
