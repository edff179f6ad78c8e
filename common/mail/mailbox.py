"""Decide which email goes to the demo mailbox."""

from django.conf import settings


def goes_to_mailbox(address: str = "") -> bool:
    """Return whether email to the address is stored locally. Without an address, whether all email is."""
    return bool(settings.MESSAGES_STAY_IN) and address.endswith(settings.MAILBOX_ADDRESS_SUFFIX)
