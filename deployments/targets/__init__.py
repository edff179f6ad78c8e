"""Deployment targets: connection tests, change locks and retirement."""
