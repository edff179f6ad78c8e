"""Notification types. Each module defines ``KIND``."""
