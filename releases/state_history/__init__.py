"""The stored history of each environment's states (ADR 0051)."""
