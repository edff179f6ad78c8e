"""Slack's incoming webhooks: one secret address for one channel. Mattermost takes the same.

Limits: github.com/slackapi/python-slack-sdk, ``slack_sdk/models/blocks``. A click in Slack never signs.
"""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Any, Final

from integrations.calling import call, load_secret
from integrations.notifications.channel import Channel, joined_title
from integrations.notifications.message import Message, shortened
from integrations.notifications.models import Subscription

_MOST_LISTED: Final = 40
"""A message has 50 blocks at most."""
_LONGEST: Final = 2900
_LONGEST_FIELD: Final = 1900


class Slack(Channel):
    """The address is the secret, so it is a file."""

    name = "slack"
    title = "Slack"
    help = (
        "In Slack, add an incoming webhook to the channel. Its address is a secret: the operator puts it "
        "into a file, and you name the file."
    )
    position = 20
    needs = ("secret",)

    def place(self, to: Subscription) -> str:
        """The name of the file says which channel it is."""
        return f"Slack ({to.secret})"

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """POST it."""
        address = load_secret(self.secret_ref(to))
        # https://api.slack.com/messaging/webhooks#handling_errors: 404 channel_not_found or no_service, 410
        # channel_is_archived; 403 is an administrator's decision that may change.
        gone = (HTTPStatus.NOT_FOUND, HTTPStatus.GONE)
        call(address, body_of(messages), gone=gone, hidden=[address])
        return "Slack took it."


def body_of(messages: Sequence[Message]) -> dict[str, Any]:
    """Return the message; ``text`` is what notifications and screen readers use."""
    title = escaped(joined_title(messages))
    blocks = _whole(messages[0]) if len(messages) == 1 else _list(messages)
    return {"text": title, "blocks": blocks, "unfurl_links": False, "unfurl_media": False}


def escaped(text: str) -> str:
    """Return it so that it rings nobody: Slack reads ``<!channel>`` and ``<url|text>``."""
    return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")


def _whole(message: Message) -> list[dict[str, Any]]:
    fields = [
        _text(f"*{escaped(name)}*\n{escaped(shortened(value, _LONGEST_FIELD // 5))}")
        for name, value in message.facts
        if value
    ]
    link = f"*<{message.url}|{escaped(message.title)}>*"
    blocks = [_section(f"{link}\n{escaped(message.text)}")]
    if fields:
        blocks.append({"type": "section", "fields": fields[:10]})
    button = {
        "type": "button",
        "text": {"type": "plain_text", "text": message.action[:75]},
        "url": message.url,
        "action_id": "open",
    }
    return [*blocks, {"type": "actions", "elements": [button]}]


def _list(messages: Sequence[Message]) -> list[dict[str, Any]]:
    lines = [
        _section(f"<{each.url}|{escaped(each.title)}>\n{escaped(shortened(each.text, 300))}")
        for each in messages[:_MOST_LISTED]
    ]
    more = len(messages) - _MOST_LISTED
    return [*lines, _section(f"And {more} more.")] if more > 0 else lines


def _section(text: str) -> dict[str, Any]:
    return {"type": "section", "text": _text(text)}


def _text(text: str) -> dict[str, Any]:
    return {"type": "mrkdwn", "text": shortened(text, _LONGEST), "verbatim": True}


CHANNEL: Final = Slack()
