"""Audit log integrity: full verification, monitoring and alerts."""
