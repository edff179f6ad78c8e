"""Annotate environments with their live status, without extra queries."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, F, OuterRef, QuerySet, Subquery
from django.db.models.functions import JSONObject, Now
from django.db.models.lookups import Exact

from catalog.models import Environment
from deployments.findings.display import SEVERITY_ORDER
from deployments.models import UNFINISHED, Deployment, Snapshot, Watcher
from deployments.observation.display import NO_WATCHER_MESSAGE, NOT_OBSERVED_YET_MESSAGE
from deployments.observation.location import NOT_WATCHED_MESSAGE, is_observed
from deployments.observation.polling import explain_stale_reading
from models_registry.models import Finding
from models_registry.models.finding import VULNERABILITY_KIND
from releases.models import Pin

# The newest deployment is never replaced, so this reads only a few rows of a long history.
LATEST_DEPLOYMENTS: Final = (
    Deployment.objects.filter(environment=OuterRef("pk"), replaced_by=None)
    .exclude(state__in=UNFINISHED)
    .order_by("-replaced_by", "-pk")
)
"""A subquery of an environment's finished deployments, newest first."""

_LIVE_STATUS: Final = JSONObject(
    is_watched=Exists(Watcher.objects.filter(lease_until__gt=Now())),
    snapshot=Subquery(
        Snapshot.objects.filter(environment=OuterRef("pk")).values(
            json=JSONObject(is_known="is_known", why_not="why_not")
        )[:1]
    ),
    findings=ArraySubquery(
        Finding.objects.unsettled()
        .filter(environment=OuterRef("pk"))
        .order_by(Exact(F("kind"), VULNERABILITY_KIND), SEVERITY_ORDER, "-pk")
        .values(
            json=JSONObject(
                pk="pk",
                kind="kind",
                state="state",
                severity="severity",
                sentence="sentence",
                model="model",
                artifact="facts__artifact",
                fix="manual_fix",
                version="facts__version",
            )
        )
    ),
    last_deployment=Subquery(
        LATEST_DEPLOYMENTS.values(
            json=JSONObject(number="change_request", state="state", reason="reason")
        )[:1]
    ),
    pinned_by=Subquery(
        Pin.objects.active().filter(environment=OuterRef("pk")).values("change_request")
    ),
)


@dataclass(frozen=True)
class LiveStatus:
    """What is currently known about an environment, apart from its deployed versions.

    Attributes:
        why_not: the reason why the live state is unknown. Empty if it is known.
        is_watchable: whether the environment has a target that Gatehouse can watch.
        findings: the open and accepted findings, most severe first and vulnerabilities last.
        last_deployment: ``number``, ``state`` and ``reason`` of the last finished deployment.
        pinned_by: the number of the rollback that pinned the environment.
    """

    why_not: str
    is_watchable: bool
    findings: Sequence[Mapping[str, Any]]
    last_deployment: Mapping[str, Any] | None
    pinned_by: int | None


def with_live_status(environments: QuerySet[Environment]) -> QuerySet[Environment]:
    """Add the target and the annotation that ``get_live_status`` reads."""
    return environments.select_related("target").annotate(live_status=_LIVE_STATUS)


def get_live_status(environment: Environment) -> LiveStatus:
    """Return the live status of an environment from ``with_live_status``."""
    status = vars(environment)["live_status"]
    is_watchable = (
        is_observed(getattr(environment, "target", None)) and environment.retired_at is None
    )
    return LiveStatus(
        why_not=_explain_missing_observation(environment, status)
        if is_watchable
        else NOT_WATCHED_MESSAGE,
        is_watchable=is_watchable,
        findings=status["findings"],
        last_deployment=status["last_deployment"],
        pinned_by=status["pinned_by"],
    )


def _explain_missing_observation(environment: Environment, status: Mapping[str, Any]) -> str:
    snapshot = status["snapshot"]
    if snapshot is None:
        return NOT_OBSERVED_YET_MESSAGE
    if not snapshot["is_known"]:
        return snapshot["why_not"] or NOT_OBSERVED_YET_MESSAGE
    if (stale := explain_stale_reading(environment.target)) is not None:
        return stale
    return "" if status["is_watched"] else NO_WATCHER_MESSAGE
