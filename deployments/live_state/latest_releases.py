"""The latest release of many environments, for the project list."""

from collections.abc import Iterable
from typing import Any

from django.db.models import (
    Case,
    Exists,
    Func,
    IntegerField,
    OuterRef,
    QuerySet,
    Subquery,
    Value,
    When,
)
from django.db.models.functions import Concat

from catalog.models import Environment
from common.db.compiled_query import compiled_values
from models_registry.models import Finding, FindingState
from releases.models.environment_state import UNCERTAIN_OUTCOMES, StateItem
from releases.state_history.reader import select_last_success


def get_latest_releases(environments: Iterable[int]) -> dict[int, tuple[str, int]]:
    """Return each environment's latest release, for display, and its number of open findings."""
    return {pk: (release or "", findings) for pk, release, findings in _load(list(environments))}


@compiled_values
def _load(environments: list[int]) -> QuerySet[Environment, Any]:
    items = StateItem.objects.filter(environment=OuterRef("environment"), ended_by=None)
    note = Case(
        When(
            Exists(items.filter(state__outcome__in=UNCERTAIN_OUTCOMES)), then=Value(" (uncertain)")
        ),
        When(~Exists(items), then=Value(" (retired)")),
        When(change_request__report_only=True, then=Value(" (report-only)")),
        When(change_request__not_applied__len__gt=0, then=Value(" (items not applied)")),
        default=Value(""),
    )
    release = select_last_success(OuterRef("pk")).values(
        name=Concat("change_request__release__version", note)
    )
    findings = Finding.objects.filter(
        environment=OuterRef("pk"), state=FindingState.OPEN
    ).order_by()
    count = findings.values(count=Func("pk", function="count", output_field=IntegerField()))
    rows = Environment.objects.filter(pk__in=environments).order_by()
    return rows.values_list("pk", Subquery(release[:1]), Subquery(count))
