"""Filtering and CSV export for the cross-project list of change requests."""
