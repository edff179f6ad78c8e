"""Transports for streaming destinations, one module per kind."""
