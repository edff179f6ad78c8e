"""Alerts from monitoring systems, matched to environments and tracked until they resolve."""
