"""Quarantined content and the releases that contain it."""
