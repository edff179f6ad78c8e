"""The ``/mailbox/`` page."""

from typing import Any

from catalog.views.page import Page
from devkit.mailbox.keeping import list_messages


class MailboxPage(Page):
    """Show the notifications that would have been sent to the current user."""

    template_name = "devkit/mailbox.html"

    def get_context(self) -> dict[str, Any]:
        """Return the 50 most recent messages."""
        return {"letters": list_messages(self.caller)[:50]}
