"""DORA metrics and a breakdown of waiting time."""
