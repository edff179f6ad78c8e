"""Ticket systems, which are told of changes and may decide when one begins."""

from django.apps import AppConfig


class TicketsConfig(AppConfig):
    name = "integrations.tickets"
    label = "tickets"
    verbose_name = "Tickets"

    def ready(self) -> None:
        """Let what they say hold a start."""
        from integrations.tickets.start_hold import UNDECIDED_TICKET  # noqa: PLC0415 -- needs the models
        from releases.start_holds import ask_also  # noqa: PLC0415 -- needs the models

        ask_also(UNDECIDED_TICKET)
