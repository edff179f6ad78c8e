"""Notification channels. Each module defines ``CHANNEL``."""
