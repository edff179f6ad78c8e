"""Audit events for ticket systems."""

from audit.recording.event_types import EventName


class TicketEvent(EventName):
    """A ticket system's decisions on a change request."""

    CLEARED = "tickets.let_begin", "{object} is cleared by {system}: {ticket} is {state}."
    BLOCKED = "tickets.held", "{object} is blocked again by {system}: {ticket} is {state}."
