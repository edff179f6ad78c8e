"""Blocks promotions to a pinned environment, so that automation cannot undo a rollback."""

from collections.abc import Iterator, Sequence
from typing import Final

from django.urls import reverse

from releases.blockers.base import BlockerSource, StartBlocker
from releases.models import Pin
from releases.reasons import Wait

_SQL: Final = """
SELECT id FROM releases_pin
WHERE %(kind)s = 'promotion' AND environment_id = %(environment)s AND ended_at IS NULL
"""


def _build_blockers(pin_ids: Sequence[int]) -> Iterator[StartBlocker]:
    queryset = Pin.objects.filter(pk__in=pin_ids)
    for pin in queryset.select_related("environment__project", "change_request__release"):
        rollback = pin.change_request
        reason = Wait.PINNED(
            "{environment} is pinned because CR-{change_request} {result} to {release}.",
            result="rolled it back" if rollback.deployed_at else "tried to roll it back",
            environment=pin.environment,
            change_request=rollback.number,
            release=rollback.release,
        )
        names = [pin.environment.project.slug, pin.environment.name]
        url = reverse("deployments:environment", args=names)
        yield StartBlocker(reason.with_advice().with_link(url, f"View {pin.environment.name}"))


PINNED_ENVIRONMENT_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
