"""How the portal itself is: for those who look after it."""

from collections.abc import Iterator
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final

import structlog
from django.db import DatabaseError
from django.http import Http404, HttpRequest, HttpResponse
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_safe

from assurance.metrics import CONTENT_TYPE, exposition, may_read
from assurance.sample import Sample
from catalog.permissions import administers
from catalog.views.page import Page
from portal.system.part import Group, How, Part
from portal.system.registry import known_groups

log = structlog.get_logger(__name__)

_TROUBLE: Final = {How.GOOD: 0, How.NOTICE: 0, How.UNKNOWN: 1, How.BAD: 2}


@dataclass(frozen=True)
class Seen:
    """A group with its parts, those in trouble first."""

    group: Group
    parts: list[Part]


class SystemPage(Page):
    """``/system/``."""

    template_name = "portal/system.html"

    def context(self) -> dict[str, Any]:
        """Look at every part; what needs a look comes first."""
        if not administers(self.caller):
            raise Http404
        seen = [_look_at(group) for group in known_groups()]
        seen.sort(key=lambda each: not any(_TROUBLE[part.how] for part in each.parts))
        troubles = sum(_TROUBLE[part.how] > 0 for each in seen for part in each.parts)
        return {"seen": seen, "troubles": troubles}


@require_safe
@never_cache
def metrics(request: HttpRequest) -> HttpResponse:
    """``/metrics``: for a caller with METRICS_TOKEN, or on the same machine. Others find nothing here."""
    if not may_read(request):
        raise Http404
    try:
        return HttpResponse(exposition(_samples()), content_type=CONTENT_TYPE)
    except DatabaseError:
        return HttpResponse(
            "# The database does not answer.\n",
            status=HTTPStatus.SERVICE_UNAVAILABLE,
            content_type=CONTENT_TYPE,
        )


def _samples() -> Iterator[Sample]:
    """Yield what the page shows. Parts of one name are one series, as bad as the worst."""
    for group in known_groups():
        values: dict[str, int] = {}
        for part in _look_at(group).parts:
            values[part.name] = max(values.get(part.name, 0), _TROUBLE[part.how])
        for name, value in values.items():
            labels = {"group": group.title, "part": name}
            yield Sample(
                "gatehouse_part_trouble", "0 works, 1 not known, 2 in trouble.", value, labels
            )


def _look_at(group: Group) -> Seen:
    """Look at a group; one that cannot be looked at hides none of the others."""
    try:
        parts = list(group.parts())
    except Exception as error:
        log.exception("part_not_seen", group=group.title)
        sentence = f"Gatehouse stumbled over a {type(error).__name__}."
        parts = [Part(name=group.title, how=How.UNKNOWN, sentence=sentence)]
    return Seen(group, sorted(parts, key=lambda part: part.how == How.GOOD))
