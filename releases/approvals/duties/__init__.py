"""Separation of duties: who is involved in a change, and what their exceptions cover."""
