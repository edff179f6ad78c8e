"""Microsoft Teams Adaptive Cards, sent to a "Send webhook alerts to a channel" workflow.

User text goes in text runs, which unlike text blocks and facts do not render Markdown
(https://adaptivecards.io/explorer/TextRun.html).
"""

from collections.abc import Sequence
from typing import Any, Final
from urllib.parse import urlsplit

from integrations.notifications.channel import Channel, get_digest_title
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import PermanentError, load_secret, send_request
from integrations.outbound.text import truncate_text

_MAX_DIGEST_ITEMS: Final = 40
"""Teams limits messages to 28 KB."""


class Teams(Channel):
    """The workflow URL is a secret."""

    name = "teams"
    title = "Microsoft Teams"
    help = (
        "In the Teams channel's menu, select Workflows, then Send webhook alerts to a channel. "
        "Its URL is stored as a secret of the project. The "
        "workflow stops if its owner's account is removed."
    )
    position = 30
    required_fields = ("secret",)
    secret_is_url = True

    def describe_destination(self, subscription: Subscription) -> str:
        """Identify the Teams channel by the secret's name."""
        return f"Teams ({subscription.secret})"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Post the card to the workflow."""
        webhook_url = load_secret(self.secret_ref(subscription))
        if (urlsplit(webhook_url).hostname or "").endswith(".webhook.office.com"):
            raise PermanentError(
                "This is an Office 365 connector URL, which Microsoft has retired. Create a workflow instead."
            )
        send_request(webhook_url, build_teams_payload(messages), hidden=[webhook_url])
        return "Teams started the workflow. Check that the message arrived in the channel."


def build_teams_payload(messages: Sequence[Message]) -> dict[str, Any]:
    """Return the card in the envelope that the workflow expects."""
    body = _build_message_body(messages[0]) if len(messages) == 1 else _build_digest_body(messages)
    first = messages[0]
    card: dict[str, Any] = {
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "msteams": {"width": "full"},
        "body": [
            _build_text_block(get_digest_title(messages), weight="Bolder", size="Large"),
            *body,
        ],
    }
    if len(messages) == 1:
        card["actions"] = [{"type": "Action.OpenUrl", "title": first.action, "url": first.url}]
    attachment = {
        "contentType": "application/vnd.microsoft.card.adaptive",
        "contentUrl": None,
        "content": card,
    }
    return {"type": "message", "attachments": [attachment]}


def _build_message_body(message: Message) -> list[dict[str, Any]]:
    facts = [_build_fact(name, truncate_text(value, 300)) for name, value in message.facts if value]
    return [_build_text_block(message.text), *facts]


def _build_digest_body(messages: Sequence[Message]) -> list[dict[str, Any]]:
    lines = [
        {
            "type": "RichTextBlock",
            "inlines": [
                {
                    "type": "TextRun",
                    "text": message.title,
                    "selectAction": {"type": "Action.OpenUrl", "url": message.url},
                }
            ],
        }
        for message in messages[:_MAX_DIGEST_ITEMS]
    ]
    more = len(messages) - _MAX_DIGEST_ITEMS
    return [*lines, _build_text_block(f"And {more} more.")] if more > 0 else lines


def _build_fact(name: str, value: str) -> dict[str, Any]:
    runs = [
        {"type": "TextRun", "text": f"{name}: ", "weight": "Bolder"},
        {"type": "TextRun", "text": value},
    ]
    return {"type": "RichTextBlock", "inlines": runs, "spacing": "Small"}


def _build_text_block(text: str, **style: str) -> dict[str, Any]:
    return {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": text, **style}]}


CHANNEL: Final = Teams()
