"""Filtering, CSV export and board review for the cross-project list of change requests."""
