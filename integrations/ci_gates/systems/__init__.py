"""CI system adapters. Each package defines ``SYSTEM`` in its ``system.py``."""
