"""Store the most recent notifications, one file each."""

import json
from collections.abc import Sequence
from dataclasses import asdict
from itertools import count
from pathlib import Path
from typing import Any, Final

from django.conf import settings
from django.utils import timezone

from catalog.models import User
from integrations.notifications.channel import Channel, get_digest_title
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription

MAX_MESSAGES: Final = 300
_sequence: Final = count()


def keep(channel: Channel, to: Subscription, messages: Sequence[Message]) -> str:
    """Store messages instead of sending them and return the delivery result text."""
    entry = {
        "at": timezone.now().isoformat(),
        "channel": channel.title,
        "place": to.address
        or (to.owner.email if channel.name == "email" else channel.describe_destination(to)),
        "owner": to.owner_id,
        "title": get_digest_title(messages),
        "messages": [{**asdict(message), "at": message.at.isoformat()} for message in messages],
    }
    directory = _directory()
    directory.mkdir(parents=True, exist_ok=True)
    name = f"{timezone.now():%Y%m%d%H%M%S%f}-{next(_sequence)}"
    temporary = directory / f"{name}.part"
    temporary.write_text(json.dumps(entry), encoding="utf-8")
    temporary.rename(directory / f"{name}.json")
    for old in sorted(directory.glob("*.json"))[:-MAX_MESSAGES]:
        old.unlink(missing_ok=True)
    return "Saved to the demo mailbox."


def list_messages(user: User) -> list[dict[str, Any]]:
    """Return a user's messages, newest first. Administrators see all messages."""
    files = sorted(_directory().glob("*.json"), reverse=True)
    entries = [json.loads(file.read_text(encoding="utf-8")) for file in files]
    return [entry for entry in entries if user.is_superuser or entry["owner"] == user.pk]


def _directory() -> Path:
    return Path(settings.MAILBOX_ROOT)
