"""Ticket system integrations, one package per system in ``systems``.

Each is a notification channel with subscriptions and deliveries. Tickets are looked up by a
correlation ID, so a repeated message updates the existing ticket.

A ticket system can also act as an external approval gate, which blocks a change request until its
ticket allows the start.
"""
