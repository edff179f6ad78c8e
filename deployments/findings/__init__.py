"""Findings about the live state of environments. Each module in ``kinds`` defines one kind."""
