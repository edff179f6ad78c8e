"""Ticket systems. Each package defines ``CHANNEL`` in its ``channel.py``."""
