"""Clients for the tools that start training runs."""
