"""Send emails that contain a secret link. They bypass the notification queue, which stores its messages."""

from django.conf import settings
from django.core.mail import EmailMessage
from django.utils.module_loading import import_string

from catalog.models import User
from common.mail.mailbox import goes_to_mailbox
from integrations.notifications.channels.email import CHANNEL
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription


def send_account_email(message: Message, address: str, *, owner: User) -> bool:
    """Send the message and return True, or put it in the owner's demo mailbox."""
    if goes_to_mailbox(address):
        import_string(settings.MESSAGES_STAY_IN)(
            CHANNEL, Subscription(owner=owner, address=address), [message]
        )
        return False
    EmailMessage(
        subject=message.title,
        body=f"{message.text}\n\n{message.url}\n",
        to=[address],
        headers={"Auto-Submitted": "auto-generated"},
    ).send()
    return True
