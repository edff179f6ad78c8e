"""``manage.py connect_demo_monitor``: register the local Alertmanager as an alert source."""

from pathlib import Path
from typing import Any

from django.core.management.base import BaseCommand, CommandError, CommandParser

from audit.origin import Origin, coming_from
from catalog.errors import DomainError
from catalog.models import Project, the_portal
from devkit.launcher.monitors import SOURCE
from integrations.signals.actions.create_source import create_source
from integrations.signals.models import Reaction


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
        with coming_from(Origin("command")):
            try:
                _, token = create_source(
                    name=SOURCE,
                    kind="alertmanager",
                    project=project,
                    reaction=Reaction.ROLLBACK,
                    by=the_portal(),
                )
            except DomainError as error:
                raise CommandError(error.sentence) from error
        path: Path = options["token"]
        path.touch(mode=0o600)
        path.write_text(token, encoding="utf-8")
