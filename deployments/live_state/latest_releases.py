"""The latest release of many environments, for the project list."""

from collections.abc import Iterable
from typing import Any

from django.db.models import (
    BooleanField,
    Case,
    Exists,
    ExpressionWrapper,
    Func,
    IntegerField,
    OuterRef,
    Q,
    QuerySet,
    Subquery,
    Value,
    When,
)

from catalog.models import Environment
from common.db.compiled_query import compiled_values
from models_registry.models import Finding, FindingState
from releases.models import AttemptOutcome
from releases.models.environment_state import StateItem
from releases.state_history.reader import select_last_success


def get_latest_releases(environments: Iterable[int]) -> dict[int, tuple[str, int]]:
    """Return each environment's latest release, for display, and its number of open findings."""
    latest = {}
    for pk, release, note, is_uncertain, findings in _load(list(environments)):
        parts = release, "(uncertain)" if is_uncertain else note
        latest[pk] = " ".join(filter(None, parts)), findings
    return latest


@compiled_values
def _load(environments: list[int]) -> QuerySet[Environment, Any]:
    items = StateItem.objects.filter(ended_by=None)
    attempts = items.filter(environment=OuterRef("pk")).exclude(
        state__outcome=AttemptOutcome.SUCCEEDED
    )
    note = Case(
        When(~Exists(items.filter(environment=OuterRef("environment"))), then=Value("(retired)")),
        When(change_request__report_only=True, then=Value("(report-only)")),
        When(change_request__not_applied__len__gt=0, then=Value("(items not applied)")),
    )
    last = select_last_success(OuterRef("pk"))
    has_unregistered = Q(target__unregistered_at__gt=Subquery(last.values("finished_at")[:1]))
    findings = Finding.objects.filter(
        environment=OuterRef("pk"), state=FindingState.OPEN
    ).order_by()
    count = findings.values(count=Func("pk", function="count", output_field=IntegerField()))
    rows = Environment.objects.filter(pk__in=environments).order_by()
    return rows.values_list(
        "pk",
        Subquery(last.values("change_request__release__version")[:1]),
        Subquery(last.values(note=note)[:1]),
        ExpressionWrapper(Exists(attempts) | has_unregistered, BooleanField()),
        Subquery(count),
    )
