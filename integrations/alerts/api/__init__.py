"""REST API for alerts."""
