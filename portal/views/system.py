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

from assurance.monitoring.metrics import CONTENT_TYPE, can_read_metrics, render_metrics
from assurance.monitoring.sample import MetricSample
from catalog.permissions import is_administrator
from catalog.views.page import Page
from portal.system.component import Component, ComponentGroup, ComponentStatus
from portal.system.metric_labels import get_metric_label
from portal.system.registry import get_component_groups

log = structlog.get_logger(__name__)

_SEVERITY: Final = {
    ComponentStatus.GOOD: 0,
    ComponentStatus.NOTICE: 0,
    ComponentStatus.UNKNOWN: 1,
    ComponentStatus.BAD: 2,
}


@dataclass(frozen=True)
class GroupResult:
    """A group with its checked components, unhealthy ones first."""

    group: ComponentGroup
    components: list[Component]


class SystemPage(Page):
    """``/system/``."""

    template_name = "portal/system_status.html"

    def get_context(self) -> dict[str, Any]:
        """Check all components, and list those with problems first."""
        if not is_administrator(self.caller):
            raise Http404
        results = [_check_group(group) for group in get_component_groups()]
        rows = [(result.group.title, part) for result in results for part in result.components]
        rows.sort(
            key=lambda row: (-_SEVERITY[row[1].status], row[1].status == ComponentStatus.GOOD)
        )
        problem_count = sum(_SEVERITY[part.status] > 0 for _, part in rows)
        warning_count = sum(part.status == ComponentStatus.NOTICE for _, part in rows)
        return {
            "seen": results,
            "components": rows,
            "troubles": problem_count,
            "warnings": warning_count,
        }


@require_safe
@never_cache
def metrics(request: HttpRequest) -> HttpResponse:
    """``/metrics``: requires METRICS_TOKEN or a client on the same host. Others get 404."""
    if not can_read_metrics(request):
        raise Http404
    try:
        return HttpResponse(render_metrics(_collect_samples()), content_type=CONTENT_TYPE)
    except DatabaseError:
        return HttpResponse(
            "# The database is not responding.\n",
            status=HTTPStatus.SERVICE_UNAVAILABLE,
            content_type=CONTENT_TYPE,
        )


def _collect_samples() -> Iterator[MetricSample]:
    """Yield a sample per component. Components with the same name report the worst status."""
    for group in get_component_groups():
        values: dict[str, int] = {}
        for component in _check_group(group).components:
            values[component.name] = max(values.get(component.name, 0), _SEVERITY[component.status])
        for name, value in values.items():
            labels = {"group": get_metric_label(group.title), "part": get_metric_label(name)}
            yield MetricSample(
                "gatehouse_part_trouble",
                "Component status: 0 healthy, 1 unknown, 2 failing.",
                value,
                labels,
            )


def _check_group(group: ComponentGroup) -> GroupResult:
    """Run a group's checks. An exception marks it as unknown without affecting other groups."""
    try:
        components = list(group.check())
    except Exception as error:
        log.exception("part_not_seen", group=group.title)
        message = f"The status check failed with {type(error).__name__}. See the server log."
        components = [Component(name=group.title, status=ComponentStatus.UNKNOWN, message=message)]
    return GroupResult(
        group, sorted(components, key=lambda component: component.status == ComponentStatus.GOOD)
    )
