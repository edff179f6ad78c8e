"""``manage.py connect_demo_models``: connect the demo to the local MLflow server."""

from typing import Any

import httpx
from django.conf import settings
from django.core.management.base import BaseCommand, CommandError

from audit.recording.origin import RequestOrigin, use_request_origin
from common.http.webhook_signing import SecretUnreadable, read_secret
from devkit.demo.model_registry import WEBHOOK_SECRET_NAME, connect_mlflow


class Command(BaseCommand):
    """The launcher runs this idempotent command after every start."""

    help = "Connect the demo's credit scoring project to the MLflow server started by `make run`."

    def handle(self, *args: Any, **options: Any) -> None:
        """Connect the registry.

        Raises:
            CommandError: the server is not configured or does not respond.
        """
        tracking_url = settings.MLFLOW_TRACKING_URI
        if not tracking_url:
            raise CommandError("No local MLflow server is configured. Run:  make run-mlflow")
        with use_request_origin(RequestOrigin("command")):
            try:
                secret = read_secret(settings.MLFLOW_CREDENTIALS_DIR, WEBHOOK_SECRET_NAME)
                connect_mlflow(tracking_url, settings.PUBLIC_URL, secret)
            except (httpx.HTTPError, SecretUnreadable) as error:
                raise CommandError(
                    f"Cannot connect to MLflow at {tracking_url}: {error}"
                ) from error
