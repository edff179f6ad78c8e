"""DORA metrics, their trends and a breakdown of waiting time."""
