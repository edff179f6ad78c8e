"""The ``/mailbox/`` page."""

from typing import Any

from catalog.views.page import Page
from devkit.mailbox.keeping import kept_for


class MailboxPage(Page):
    """Show the notifications that would have been sent to the current user."""

    template_name = "devkit/mailbox.html"

    def context(self) -> dict[str, Any]:
        """Return the 50 most recent messages."""
        return {"letters": kept_for(self.caller)[:50]}
