"""Inbox sections. Each module defines a ``SECTION``; see ``portal.inbox.section``."""
