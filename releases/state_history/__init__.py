"""The stored history of each environment's states: what runs now, and what ran then (ADR 0051)."""
