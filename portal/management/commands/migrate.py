"""``manage.py migrate``: Django's command, with a shortcut for empty databases and the history's backfill."""

from typing import Any, Final

from django.core.management.commands import migrate
from django.db import DEFAULT_DB_ALIAS, connections
from django.template.defaultfilters import pluralize

from audit.status.restore_detection import get_restore_error
from catalog.actions.create_role import add_missing_built_in_roles
from portal.initial_schema import load_initial_schema
from releases.state_history.catch_up import analyze_history, catch_up_all

_PARTIAL_RUN_OPTIONS: Final = ("app_label", "plan", "check_unapplied", "fake", "prune")


class Command(migrate.Command):
    def handle(self, *args: Any, **options: Any) -> None:
        is_complete = not any(options[name] for name in _PARTIAL_RUN_OPTIONS)
        if is_complete:
            is_loaded = load_initial_schema(connections[options["database"]])
            if is_loaded and options["verbosity"]:
                self.stdout.write("Created the schema in the empty database.")
        super().handle(*args, **options)
        if is_complete and options["database"] == DEFAULT_DB_ALIAS:
            if not get_restore_error():  # no event can be recorded until the log is recovered
                add_missing_built_in_roles()
            self._record_history(options["verbosity"])

    def _record_history(self, verbosity: int) -> None:
        count = catch_up_all()
        if not count:
            return
        analyze_history()
        if verbosity:
            self.stdout.write(f"Recorded the history of {count} environment{pluralize(count)}.")
