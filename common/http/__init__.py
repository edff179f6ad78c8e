"""Outgoing HTTP: the request guard and webhook signing."""
