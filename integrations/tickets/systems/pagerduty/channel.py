"""PagerDuty change events, which appear next to incidents without paging anyone.

Source: github.com/PagerDuty/developer-docs, docs/events-API-v2. 202 means accepted, 400 invalid and
429 rate-limited.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC
from typing import Final
from urllib.parse import urlsplit

from audit.outgoing import OutgoingRefused, check_url
from catalog.errors import InvalidInput
from catalog.secrets.reference import SecretRef
from integrations.calling import call, load_secret
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message, page, shortened
from integrations.notifications.models import Subscription

EVENTS: Final = "https://events.pagerduty.com"
_LONGEST: Final = 1024


class PagerDuty(Channel):
    """Shows on-call responders what changed. Most useful with the deployed and failed events."""

    name = "pagerduty"
    title = "PagerDuty"
    help = (
        "Enter the name of a secret file that contains a service's Events API v2 integration "
        "key. Leave the address empty unless your account is in another region."
    )
    position = 70
    needs = ("secret",)
    takes = ("address",)
    joins = False

    def check(self, subscription: Subscription) -> None:
        """Check that the outbound guard allows the URL."""
        super().check(subscription)
        try:
            check_url(subscription.address or EVENTS)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error

    def secret_ref(self, subscription: Subscription) -> SecretRef:
        """Without an address, the key goes to PagerDuty's default region."""
        return replace(super().secret_ref(subscription), url=subscription.address or EVENTS)

    def place(self, subscription: Subscription) -> str:
        """Identify the service by the secret's name."""
        return f"PagerDuty ({subscription.secret})"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Send a change event."""
        (message,) = messages
        key = load_secret(self.secret_ref(subscription))
        event = {
            "routing_key": key,
            "payload": {
                "summary": shortened(message.title, _LONGEST),
                "source": urlsplit(page("/")).hostname,
                "timestamp": message.at.astimezone(UTC).isoformat(),
                "custom_details": dict(message.machine.get("content", {})),
            },
            "links": [{"href": message.url, "text": message.action}],
        }
        url = f"{(subscription.address or EVENTS).rstrip('/')}/v2/change/enqueue"
        call(url, event, hidden=[key])
        return "Accepted by PagerDuty."


CHANNEL: Final = PagerDuty()
