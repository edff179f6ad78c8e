"""Queue lengths and waiting times."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

import redis
from django.conf import settings
from django.urls import reverse
from django.utils import timezone
from redis.exceptions import RedisError

from audit.completeness.watch import oldest_pending
from catalog.templatetags.ui import duration
from portal.system.part import Group, How, Part
from releases.models import ChangeRequest

QUEUES: Final = {"default": "Background tasks", "carry_out": "Deployment tasks"}
MANY: Final = 500
"""A longer queue means that the workers are not keeping up."""
LATE: Final = timedelta(minutes=5)


def _parts() -> Iterator[Part]:
    yield from _messages()
    queued = ChangeRequest.objects.waiting_for_carry_out().order_by("state_since")
    oldest = queued.values_list("number", "state_since").first()
    if oldest:
        number, since = oldest
        yield _waiting(
            "Queued change requests", since, reverse("portal:change-request", args=[number])
        )
    pending = oldest_pending()
    if pending:
        yield _waiting("Audit events awaiting sequencing", pending, reverse("audit:health"))


def _messages() -> Iterator[Part]:
    try:
        with redis.Redis.from_url(settings.CELERY_BROKER_URL, socket_timeout=1) as client:
            lengths = {name: int(client.llen(name)) for name in QUEUES}
    except RedisError:
        yield Part(name="Task queues", how=How.UNKNOWN, sentence="The broker is not responding.")
        return
    for name, title in QUEUES.items():
        is_backlogged = lengths[name] > MANY
        yield Part(
            name=title,
            how=How.BAD if is_backlogged else How.GOOD,
            sentence=f"{lengths[name]} pending.",
            next_step="Start more workers." if is_backlogged else "",
        )


def _waiting(name: str, since: object, url: str) -> Part:
    waited = timezone.now() - since  # type: ignore[operator]  # a datetime
    return Part(
        name=name,
        how=How.BAD if waited > LATE else How.GOOD,
        sentence=f"The oldest has been waiting for {duration(int(waited.total_seconds()))}.",
        url=url,
    )


GROUP: Final = Group(title="Queues", position=20, parts=_parts)
