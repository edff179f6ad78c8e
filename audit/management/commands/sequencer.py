"""``manage.py sequencer`` appends committed events to the Merkle tree."""

from typing import Any

from django.core.management.base import BaseCommand

from audit.sequencer.__main__ import main


class Command(BaseCommand):
    """Same as ``python -m audit.sequencer``. Requires DATABASE_SEQUENCER_URL. Several can run at once."""

    help = "Append committed audit events to the Merkle tree until stopped."
    requires_system_checks: list[str] = []

    def handle(self, *args: Any, **options: Any) -> None:
        """Run until SIGTERM or SIGINT."""
        raise SystemExit(main())
