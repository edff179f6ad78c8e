"""Email notifications in plain text and HTML, threaded by subject."""

import smtplib
from collections.abc import Sequence
from email.utils import formataddr, parseaddr
from typing import Final
from urllib.parse import urlsplit

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.mail import EmailMultiAlternatives
from django.core.validators import validate_email
from django.template.loader import render_to_string
from django.urls import reverse

from catalog.errors import InvalidInput
from common.mail.backend import MailConnectionError
from integrations.notifications.channel import Channel, get_digest_title
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import PermanentError, TransientError
from integrations.outbound.text import build_absolute_url, to_single_line

_FIRST_PERMANENT_SMTP_CODE: Final = 500
"""SMTP reply codes from 500 are permanent failures (RFC 5321, 4.2.1)."""
_AUTHENTICATION_REQUIRED: Final = 530
"""Concerns Gatehouse's settings, not the message (RFC 4954, 6)."""
_MESSAGE_TOO_LARGE: Final = 552
"""Also a reply to ``MAIL FROM``, which states the size (RFC 1870, 6.1)."""


class Email(Channel):
    """Sends to a user's own address, or to one that a project admin configured."""

    name = "email"
    title = "Email"
    help = "Leave the address empty to use your own."
    position = 10
    required_fields = ()
    optional_fields = ("address",)

    def validate(self, subscription: Subscription) -> None:
        """Check that the address is a single valid email address."""
        super().validate(subscription)
        if subscription.address:
            try:
                validate_email(subscription.address)
            except ValidationError as error:
                raise InvalidInput.for_field("address", "Enter a valid email address.") from error

    def describe_destination(self, subscription: Subscription) -> str:
        """Return the configured address, or the owner's name."""
        return subscription.address or f"{subscription.owner.display_name} (email)"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Submit the message to the mail server."""
        address = subscription.address or subscription.owner.email
        if not address:
            raise PermanentError("The account has no email address.")
        mail = self._build_email(address, messages, joined_id)
        try:
            mail.send()
        except MailConnectionError as error:
            raise MailServerUnavailable(str(error)) from error
        except smtplib.SMTPRecipientsRefused as error:
            code, reply = next(iter(error.recipients.values()))
            raise _translate_reply(code, reply) from error
        except smtplib.SMTPResponseException as error:
            is_sender = isinstance(error, smtplib.SMTPSenderRefused)
            raise _translate_reply(
                error.smtp_code, error.smtp_error, is_sender=is_sender
            ) from error
        except (OSError, smtplib.SMTPException) as error:
            raise MailServerUnavailable(f"Cannot reach the mail server: {error}.") from error
        return "Accepted by the mail server."

    def _build_email(
        self, address: str, messages: Sequence[Message], joined_id: str
    ) -> EmailMultiAlternatives:
        host = urlsplit(settings.PUBLIC_URL).hostname or "gatehouse"
        preferences_url = build_absolute_url(reverse("notifications:mine"))
        context = {
            "messages": messages,
            "title": get_digest_title(messages),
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
            subject=to_single_line(get_digest_title(messages)),
            body=render_to_string("integrations/notifications/email.txt", context),
            from_email=_get_from_address(),
            to=[address],
            headers=headers,
        )
        mail.attach_alternative(
            render_to_string("integrations/notifications/email.html", context), "text/html"
        )
        return mail


class MailServerUnavailable(TransientError):
    """The mail server is unreachable or rejects the sign-in, which affects all recipients."""


def _translate_reply(code: int, reply: bytes | str, *, is_sender: bool = False) -> Exception:
    """A rejected sender is a fault of the settings, so the message is kept.

    Args:
        is_sender: whether this is the reply to ``MAIL FROM``. Some servers reject the sender only later,
            and then name it. Amazon SES answers the message with 554.
    """
    text = to_single_line(reply.decode(errors="replace") if isinstance(reply, bytes) else reply)
    message = f"The mail server returned {code}: {text[:200]}"
    if code == _AUTHENTICATION_REQUIRED:
        return MailServerUnavailable(message)
    if is_sender and code != _MESSAGE_TOO_LARGE:
        return MailServerUnavailable(f"{message.rstrip('.')}. Check DEFAULT_FROM_EMAIL.")
    if parseaddr(settings.DEFAULT_FROM_EMAIL)[1].lower() in text.lower():
        return TransientError(f"{message.rstrip('.')}. Check DEFAULT_FROM_EMAIL.")
    return (PermanentError if code >= _FIRST_PERMANENT_SMTP_CODE else TransientError)(message)


def _get_from_address() -> str:
    configured = settings.DEFAULT_FROM_EMAIL
    return configured if "<" in configured else formataddr(("Gatehouse", configured))


CHANNEL: Final = Email()
