"""Email notifications in plain text and HTML, threaded by subject."""

import smtplib
from collections.abc import Sequence
from email.utils import formataddr
from typing import Final
from urllib.parse import urlsplit

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.mail import EmailMultiAlternatives
from django.core.validators import validate_email
from django.template.loader import render_to_string
from django.urls import reverse

from catalog.errors import InvalidInput
from integrations.calling import Away, Refused
from integrations.notifications.channel import Channel, joined_title
from integrations.notifications.message import Message, one_line, page
from integrations.notifications.models import Subscription

_PERMANENT: Final = 500
"""SMTP reply codes from 500 are permanent failures (RFC 5321, 4.2.1)."""


class Email(Channel):
    """Sends to a user's own address, or to one that a project admin configured."""

    name = "email"
    title = "Email"
    help = "Leave the address empty to use your own."
    position = 10
    needs = ()
    takes = ("address",)

    def check(self, subscription: Subscription) -> None:
        """Check that the address is a single valid email address."""
        super().check(subscription)
        if subscription.address:
            try:
                validate_email(subscription.address)
            except ValidationError as error:
                raise InvalidInput.of("address", "Enter a valid email address.") from error

    def place(self, subscription: Subscription) -> str:
        """Return the configured address, or the owner's name."""
        return subscription.address or f"{subscription.owner.display_name} (email)"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Submit the message to the mail server."""
        address = subscription.address or subscription.owner.email
        if not address:
            raise Refused("The account has no email address.")
        mail = self._mail(address, messages, joined_id)
        try:
            mail.send()
        except smtplib.SMTPRecipientsRefused as error:
            code, reply = next(iter(error.recipients.values()))
            self._refuse(code, reply)
        except smtplib.SMTPResponseException as error:
            self._refuse(error.smtp_code, error.smtp_error)
        except (OSError, smtplib.SMTPException) as error:
            raise MailServerAway(f"Cannot reach the mail server: {error}.") from error
        return "Accepted by the mail server."

    def _refuse(self, code: int, reply: bytes | str) -> None:
        text = reply.decode(errors="replace") if isinstance(reply, bytes) else reply
        message = f"The mail server returned {code}: {one_line(text)[:200]}"
        raise Refused(message) if code >= _PERMANENT else Away(message)

    def _mail(
        self, address: str, messages: Sequence[Message], joined_id: str
    ) -> EmailMultiAlternatives:
        host = urlsplit(settings.PUBLIC_URL).hostname or "gatehouse"
        preferences_url = page(reverse("notifications:mine"))
        context = {
            "messages": messages,
            "title": joined_title(messages),
            "choices_url": preferences_url,
        }
        headers = {
            "Message-ID": f"<{joined_id}@{host}>",
            "Auto-Submitted": "auto-generated",
            "List-Id": f"Gatehouse <notifications.{host}>",
            "List-Unsubscribe": f"<{preferences_url}>",
        }
        if len({message.thread for message in messages}) == 1 and messages[0].thread:
            # No message has this ID, but mail clients still group by it.
            headers["References"] = headers["In-Reply-To"] = f"<{messages[0].thread}@{host}>"
        mail = EmailMultiAlternatives(
            subject=one_line(joined_title(messages)),
            body=render_to_string("notifications/message.txt", context),
            from_email=_sender(),
            to=[address],
            headers=headers,
        )
        mail.attach_alternative(
            render_to_string("notifications/message.html", context), "text/html"
        )
        return mail


class MailServerAway(Away):
    """The mail server is unreachable, which affects all recipients."""


def _sender() -> str:
    configured = settings.DEFAULT_FROM_EMAIL
    return configured if "<" in configured else formataddr(("Gatehouse", configured))


CHANNEL: Final = Email()
