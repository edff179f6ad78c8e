"""The system status page and the Prometheus metrics endpoint."""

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
    """A group with its checked components, unhealthy ones first."""

    group: Group
    parts: list[Part]


class SystemPage(Page):
    """``/system/``."""

    template_name = "portal/system.html"

    def context(self) -> dict[str, Any]:
        """Check all components, and list groups with problems first."""
        if not administers(self.caller):
            raise Http404
        results = [_look_at(group) for group in known_groups()]
        results.sort(
            key=lambda result: not any(_TROUBLE[component.how] for component in result.parts)
        )
        problem_count = sum(
            _TROUBLE[component.how] > 0 for result in results for component in result.parts
        )
        return {"seen": results, "troubles": problem_count}


@require_safe
@never_cache
def metrics(request: HttpRequest) -> HttpResponse:
    """``/metrics``: requires METRICS_TOKEN or a client on the same host. Others get 404."""
    if not may_read(request):
        raise Http404
    try:
        return HttpResponse(exposition(_samples()), content_type=CONTENT_TYPE)
    except DatabaseError:
        return HttpResponse(
            "# The database is not responding.\n",
            status=HTTPStatus.SERVICE_UNAVAILABLE,
            content_type=CONTENT_TYPE,
        )


def _samples() -> Iterator[Sample]:
    """Yield a sample per component. Components with the same name report the worst status."""
    for group in known_groups():
        values: dict[str, int] = {}
        for component in _look_at(group).parts:
            values[component.name] = max(values.get(component.name, 0), _TROUBLE[component.how])
        for name, value in values.items():
            labels = {"group": group.title, "part": name}
            yield Sample(
                "gatehouse_part_trouble",
                "Component status: 0 healthy, 1 unknown, 2 failing.",
                value,
                labels,
            )


def _look_at(group: Group) -> Seen:
    """Run a group's checks. An exception marks it as unknown without affecting other groups."""
    try:
        components = list(group.parts())
    except Exception as error:
        log.exception("part_not_seen", group=group.title)
        message = f"The status check failed with {type(error).__name__}. See the server log."
        components = [Part(name=group.title, how=How.UNKNOWN, sentence=message)]
    return Seen(group, sorted(components, key=lambda component: component.how == How.GOOD))
