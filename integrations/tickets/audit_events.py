"""Audit events for ticket systems."""

from audit.names import EventName


class TicketEvent(EventName):
    """A ticket system's decisions on a change request."""

    LET_BEGIN = "tickets.let_begin", "{object} is cleared by {system}: {ticket} is {state}."
    HELD = "tickets.held", "{object} is blocked again by {system}: {ticket} is {state}."
