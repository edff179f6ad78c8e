"""Sections of the system status page. Each module defines a ``GROUP``."""
