"""Slack incoming webhooks, which Mattermost also supports.

Limits are from ``slack_sdk/models/blocks`` in github.com/slackapi/python-slack-sdk. Buttons only
link to Gatehouse; they never approve.
"""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Any, Final

from integrations.calling import call, load_secret
from integrations.notifications.channel import Channel, joined_title
from integrations.notifications.message import Message, shortened
from integrations.notifications.models import Subscription

_MOST_LISTED: Final = 40
"""Slack allows at most 50 blocks per message."""
_LONGEST: Final = 2900
_LONGEST_FIELD: Final = 1900


class Slack(Channel):
    """The webhook URL is a secret, so it is read from a file."""

    name = "slack"
    title = "Slack"
    help = (
        "Add an incoming webhook to the Slack channel. Ask your operator to store its URL in a "
        "secret file, then enter the file name here."
    )
    position = 20
    needs = ("secret",)

    def place(self, subscription: Subscription) -> str:
        """Identify the Slack channel by the secret's name."""
        return f"Slack ({subscription.secret})"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Post the message to the webhook."""
        webhook_url = load_secret(self.secret_ref(subscription))
        # https://api.slack.com/messaging/webhooks#handling_errors: 404 channel_not_found or no_service, 410
        # channel_is_archived; 403 is an administrator's decision that may change.
        gone = (HTTPStatus.NOT_FOUND, HTTPStatus.GONE)
        call(webhook_url, body_of(messages), gone=gone, hidden=[webhook_url])
        return "Accepted by Slack."


def body_of(messages: Sequence[Message]) -> dict[str, Any]:
    """Return the payload. ``text`` is the fallback for notifications and screen readers."""
    title = escaped(joined_title(messages))
    blocks = _whole(messages[0]) if len(messages) == 1 else _list(messages)
    return {"text": title, "blocks": blocks, "unfurl_links": False, "unfurl_media": False}


def escaped(text: str) -> str:
    """Escape the text so that Slack does not interpret ``<!channel>`` or ``<url|text>``."""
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
        _section(
            f"<{message.url}|{escaped(message.title)}>\n{escaped(shortened(message.text, 300))}"
        )
        for message in messages[:_MOST_LISTED]
    ]
    more = len(messages) - _MOST_LISTED
    return [*lines, _section(f"And {more} more.")] if more > 0 else lines


def _section(text: str) -> dict[str, Any]:
    return {"type": "section", "text": _text(text)}


def _text(text: str) -> dict[str, Any]:
    return {"type": "mrkdwn", "text": shortened(text, _LONGEST), "verbatim": True}


CHANNEL: Final = Slack()
