"""Streaming export of the audit log as JSON Lines or CSV."""
