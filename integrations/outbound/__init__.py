"""Calls to external systems: the HTTP client and connection leases."""
