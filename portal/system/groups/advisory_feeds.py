"""Sync status of advisory feeds."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from deployments.advisories.models import FeedSettings
from deployments.advisories.states import FeedStatus
from portal.system.component import Component, ComponentGroup, ComponentStatus

_STATUSES: Final = {
    FeedStatus.CURRENT: ComponentStatus.GOOD,
    FeedStatus.PENDING: ComponentStatus.UNKNOWN,
}


def _check_feeds() -> Iterator[Component]:
    for feed in FeedSettings.load().feeds:
        yield Component(
            name=feed.name,
            status=_STATUSES.get(feed.status, ComponentStatus.BAD),
            message=feed.error or feed.status.label,
            next_step=""
            if feed.status in _STATUSES
            else "Check the feed's address and the workers, then sync again.",
            url=reverse("deployments:advisory-feeds"),
        )


GROUP: Final = ComponentGroup(
    title="Advisory feeds",
    position=42,
    check=_check_feeds,
    empty_message="No advisory feeds are in use.",
)
