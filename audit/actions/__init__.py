"""User-initiated operations on the audit log, one per module."""
