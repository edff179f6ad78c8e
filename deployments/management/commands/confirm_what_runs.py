"""``manage.py confirm_what_runs``: resume deployments after a database restore."""

from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand, CommandError

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.errors import DomainError
from catalog.models import User, get_system_user
from deployments.actions.confirm_live_state import confirm_live_state
from deployments.live_state.after_restore import get_restore_impact


class Command(BaseCommand):
    """The command-line equivalent of the ``/after-restore/`` page."""

    help = (
        "After a database restore, record that you have checked the live state, so that "
        "deployments resume."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--yes",
            action="store_true",
            help="resume deployments; without this flag, only show the impact",
        )
        parser.add_argument(
            "--by",
            metavar="USERNAME",
            help="the user who resumes them (default: the system account)",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Show the deployments that are missing from the database, or confirm with ``--yes``.

        Raises:
            CommandError: there is nothing to confirm, or the user is not allowed to.
        """
        if not options["yes"]:
            self._show()
            return
        by = get_system_user()
        if options["by"]:
            user = User.objects.filter(username=options["by"]).first()
            if user is None:
                raise CommandError(f"User {options['by']} does not exist.")
            by = user
        try:
            with use_request_origin(RequestOrigin("command")):
                self.stdout.write(confirm_live_state(by=by))
        except DomainError as error:
            raise CommandError(error.message) from error

    def _show(self) -> None:
        impact = get_restore_impact()
        if impact.lost is None:
            self.stdout.write(
                "A new audit log was started. Check the live state in the clusters directly."
            )
        for deployment in impact.lost or ():
            location = "/".join(deployment.place)
            self.stdout.write(
                f"{deployment.at:%Y-%m-%d %H:%M} UTC  {location} runs {deployment.release} "
                f"({deployment.label})"
            )
        for change_request in impact.overtaken:
            self.stdout.write(f"{change_request.label} has been superseded and will be withdrawn.")
        self.stdout.write("After checking the live state, run:  manage.py confirm_what_runs --yes")
