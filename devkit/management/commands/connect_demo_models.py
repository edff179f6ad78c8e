"""``manage.py connect_demo_models``: let the demo's credit project read the MLflow server of `make run`."""

from typing import Any

import httpx
from django.conf import settings
from django.core.management.base import BaseCommand, CommandError

from audit.origin import Origin, coming_from
from audit.webhooks import SecretUnreadable, read_secret
from devkit.demo.models import SECRET, connect


class Command(BaseCommand):
    """Called by the launcher after every start; the same again changes nothing."""

    help = "Let the demo's credit project read the MLflow server of `make run`."

    def handle(self, *args: Any, **options: Any) -> None:
        """Connect it.

        Raises:
            CommandError: there is no such server, or it does not answer.
        """
        tracking_url = settings.MLFLOW_TRACKING_URI
        if not tracking_url:
            raise CommandError("There is no MLflow server beside the portal:  make run-mlflow")
        with coming_from(Origin("command")):
            try:
                secret = read_secret(settings.MLFLOW_CREDENTIALS_DIR, SECRET)
                connect(tracking_url, settings.PUBLIC_URL, secret)
            except (httpx.HTTPError, SecretUnreadable) as error:
                raise CommandError(f"MLflow at {tracking_url}: {error}") from error
