"""Microsoft Teams by a workflow ("Send webhook alerts to a channel"), which takes an Adaptive Card.

People's text is in text runs: unlike text blocks and facts these read no Markdown
(https://adaptivecards.io/explorer/TextRun.html).
"""

from collections.abc import Sequence
from typing import Any, Final
from urllib.parse import urlsplit

from integrations.calling import Refused, call, load_secret
from integrations.notifications.channel import Channel, joined_title
from integrations.notifications.message import Message, shortened
from integrations.notifications.models import Subscription

_MOST_LISTED: Final = 40
"""A message has 28 KB at most."""


class Teams(Channel):
    """The address is the secret, so it is a file."""

    name = "teams"
    title = "Microsoft Teams"
    help = (
        "In Teams: the channel's menu, Workflows, Send webhook alerts to a channel. The operator puts the "
        "address into a file, and you name the file. The workflow is a person's and ends with their account."
    )
    position = 30
    needs = ("secret",)

    def place(self, to: Subscription) -> str:
        """The name of the file says which channel it is."""
        return f"Teams ({to.secret})"

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """POST it."""
        address = load_secret(self.secret_ref(to))
        if (urlsplit(address).hostname or "").endswith(".webhook.office.com"):
            raise Refused(
                "This is the address of a connector, and Microsoft has ended those. Make a workflow."
            )
        call(address, body_of(messages), hidden=[address])
        return "Teams began its workflow. Whether the message arrived, only the channel shows."


def body_of(messages: Sequence[Message]) -> dict[str, Any]:
    """Return the card in the envelope that the workflow reads."""
    body = _whole(messages[0]) if len(messages) == 1 else _list(messages)
    first = messages[0]
    card: dict[str, Any] = {
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "msteams": {"width": "full"},
        "body": [_runs(joined_title(messages), weight="Bolder", size="Large"), *body],
    }
    if len(messages) == 1:
        card["actions"] = [{"type": "Action.OpenUrl", "title": first.action, "url": first.url}]
    attachment = {
        "contentType": "application/vnd.microsoft.card.adaptive",
        "contentUrl": None,
        "content": card,
    }
    return {"type": "message", "attachments": [attachment]}


def _whole(message: Message) -> list[dict[str, Any]]:
    facts = [_fact(name, shortened(value, 300)) for name, value in message.facts if value]
    return [_runs(message.text), *facts]


def _list(messages: Sequence[Message]) -> list[dict[str, Any]]:
    lines = [
        {
            "type": "RichTextBlock",
            "inlines": [
                {
                    "type": "TextRun",
                    "text": each.title,
                    "selectAction": {"type": "Action.OpenUrl", "url": each.url},
                }
            ],
        }
        for each in messages[:_MOST_LISTED]
    ]
    more = len(messages) - _MOST_LISTED
    return [*lines, _runs(f"And {more} more.")] if more > 0 else lines


def _fact(name: str, value: str) -> dict[str, Any]:
    runs = [
        {"type": "TextRun", "text": f"{name}: ", "weight": "Bolder"},
        {"type": "TextRun", "text": value},
    ]
    return {"type": "RichTextBlock", "inlines": runs, "spacing": "Small"}


def _runs(text: str, **look: str) -> dict[str, Any]:
    return {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": text, **look}]}


CHANNEL: Final = Teams()
