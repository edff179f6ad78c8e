"""PagerDuty's change events: they ring nobody and stand beside incidents.

github.com/PagerDuty/developer-docs, docs/events-API-v2: 202 takes it, 400 blames it, 429 asks for time.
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
    """Choose deployed and failed: who is woken at night sees at once what changed."""

    name = "pagerduty"
    title = "PagerDuty"
    help = (
        "Name the file with the integration key of a service's Events API v2. Leave the address empty, "
        "unless your account lives in another region."
    )
    position = 70
    needs = ("secret",)
    takes = ("address",)
    joins = False

    def check(self, wanted: Subscription) -> None:
        """An address that may be called, if there is one."""
        super().check(wanted)
        try:
            check_url(wanted.address or EVENTS)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error

    def secret_ref(self, to: Subscription) -> SecretRef:
        """Without an address, the key goes to PagerDuty's default region."""
        return replace(super().secret_ref(to), url=to.address or EVENTS)

    def place(self, to: Subscription) -> str:
        """The name of the file says which service it is."""
        return f"PagerDuty ({to.secret})"

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """Send a change event."""
        (message,) = messages
        key = load_secret(self.secret_ref(to))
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
        where = f"{(to.address or EVENTS).rstrip('/')}/v2/change/enqueue"
        call(where, event, hidden=[key])
        return "PagerDuty took it."


CHANNEL: Final = PagerDuty()
