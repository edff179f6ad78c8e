"""Fixes that a person made outside Gatehouse and reported afterward."""
