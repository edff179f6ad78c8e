"""App configuration for ticket systems."""

from django.apps import AppConfig


class TicketsConfig(AppConfig):
    name = "integrations.tickets"
    label = "tickets"
    verbose_name = "Tickets"

    def ready(self) -> None:
        """Register the blocker for tickets that are not approved yet."""
        from integrations.tickets.start_hold import UNDECIDED_TICKET  # noqa: PLC0415 -- needs the models
        from releases.start_holds import ask_also  # noqa: PLC0415 -- needs the models

        ask_also(UNDECIDED_TICKET)
