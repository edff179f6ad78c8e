"""Slack incoming webhooks, which Mattermost also supports.

Limits are from ``slack_sdk/models/blocks`` in github.com/slackapi/python-slack-sdk. Messages have
no buttons, because Slack expects an app to acknowledge even a link button (slackapi/node-slack-sdk#869).
"""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Any, Final

from integrations.notifications.channel import Channel, get_digest_title
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import load_secret, send_request
from integrations.outbound.text import truncate_text

_MAX_DIGEST_ITEMS: Final = 40
"""Slack allows at most 50 blocks per message."""
_MAX_TEXT_LENGTH: Final = 2900
_MAX_FIELD_LENGTH: Final = 1900


class Slack(Channel):
    """The webhook URL is a secret."""

    name = "slack"
    title = "Slack"
    help = "Add an incoming webhook to the Slack channel. Its URL is stored as a secret of the project."
    position = 20
    required_fields = ("secret",)
    secret_is_url = True

    def describe_destination(self, subscription: Subscription) -> str:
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
        send_request(webhook_url, build_slack_payload(messages), gone=gone, hidden=[webhook_url])
        return "Accepted by Slack."


def build_slack_payload(messages: Sequence[Message]) -> dict[str, Any]:
    """Return the payload. ``text`` has the links too, because Mattermost ignores ``blocks``."""
    lines = [
        f"{escape_mrkdwn(message.title)} <{message.url}|{escape_mrkdwn(message.action)}>"
        for message in messages[:_MAX_DIGEST_ITEMS]
    ]
    if len(messages) > 1:
        lines.insert(0, escape_mrkdwn(get_digest_title(messages)))
    if len(messages) > _MAX_DIGEST_ITEMS:
        lines.append(f"And {len(messages) - _MAX_DIGEST_ITEMS} more.")
    blocks = (
        _build_message_blocks(messages[0]) if len(messages) == 1 else _build_digest_blocks(messages)
    )
    return {
        "text": "\n".join(lines),
        "blocks": blocks,
        "unfurl_links": False,
        "unfurl_media": False,
    }


def escape_mrkdwn(text: str) -> str:
    """Escape the text so that Slack does not interpret ``<!channel>`` or ``<url|text>``."""
    return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")


def _build_message_blocks(message: Message) -> list[dict[str, Any]]:
    fields = [
        _build_text(
            f"*{escape_mrkdwn(name)}*\n{escape_mrkdwn(truncate_text(value, _MAX_FIELD_LENGTH // 5))}"
        )
        for name, value in message.facts
        if value
    ]
    link = f"*<{message.url}|{escape_mrkdwn(message.title)}>*"
    blocks = [_build_section(f"{link}\n{escape_mrkdwn(message.text)}")]
    if fields:
        blocks.append({"type": "section", "fields": fields[:10]})
    return [*blocks, _build_section(f"<{message.url}|{escape_mrkdwn(message.action)}>")]


def _build_digest_blocks(messages: Sequence[Message]) -> list[dict[str, Any]]:
    lines = [
        _build_section(
            f"<{message.url}|{escape_mrkdwn(message.title)}>\n"
            f"{escape_mrkdwn(truncate_text(message.text, 300))}"
        )
        for message in messages[:_MAX_DIGEST_ITEMS]
    ]
    more = len(messages) - _MAX_DIGEST_ITEMS
    return [*lines, _build_section(f"And {more} more.")] if more > 0 else lines


def _build_section(text: str) -> dict[str, Any]:
    return {"type": "section", "text": _build_text(text)}


def _build_text(text: str) -> dict[str, Any]:
    return {"type": "mrkdwn", "text": truncate_text(text, _MAX_TEXT_LENGTH), "verbatim": True}


CHANNEL: Final = Slack()
