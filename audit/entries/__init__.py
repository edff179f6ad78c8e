"""The format and limits of audit log entries."""
