"""``manage.py connect_demo_monitor``: register the local Alertmanager as an alert source."""

from pathlib import Path
from typing import Any

from django.core.management.base import BaseCommand, CommandError, CommandParser

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.errors import DomainError
from catalog.models import Project, get_system_user
from devkit.launcher.monitors import ALERT_SOURCE_NAME
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.models import Reaction


class Command(BaseCommand):
    """The launcher runs this command once."""

    help = (
        "Register the Alertmanager started by `make run` as an alert source for the payments demo."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        """Add the path of the token file."""
        parser.add_argument("token", type=Path)

    def handle(self, *args: Any, **options: Any) -> None:
        """Create the alert source and save its token to a private file.

        Raises:
            CommandError: the demo is not loaded, or the alert source already exists.
        """
        project = Project.objects.filter(slug="payments").first()
        if project is None:
            raise CommandError("The demo project 'payments' does not exist. Load the demo first.")
        with use_request_origin(RequestOrigin("command")):
            try:
                _, token = create_alert_source(
                    name=ALERT_SOURCE_NAME,
                    kind="alertmanager",
                    project=project,
                    reaction=Reaction.ROLLBACK,
                    by=get_system_user(),
                )
            except DomainError as error:
                raise CommandError(error.message) from error
        path: Path = options["token"]
        path.touch(mode=0o600)
        path.write_text(token, encoding="utf-8")
