"""Annotate environments with their live status, without extra queries."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, QuerySet, Subquery
from django.db.models.functions import JSONObject, Now

from catalog.models import Environment
from deployments.executors.registry import get_executor
from deployments.findings.display import SEVERITY_ORDER
from deployments.models import Snapshot, Target, Watcher
from deployments.observation.display import NO_WATCHER_MESSAGE, NOT_OBSERVED_YET_MESSAGE
from models_registry.models import Finding

_ARTIFACT_FINDINGS: Final = Finding.objects.unsettled().filter(
    environment=OuterRef("pk"), model=None, facts__has_key="artifact"
)
_LIVE_STATUS: Final = JSONObject(
    is_watched=Exists(Watcher.objects.filter(lease_until__gt=Now())),
    newest=Subquery(
        Snapshot.objects.filter(environment=OuterRef("pk")).values(
            told=JSONObject(is_known="is_known", why_not="why_not")
        )[:1]
    ),
    astray=ArraySubquery(
        _ARTIFACT_FINDINGS.order_by(SEVERITY_ORDER, "-pk").values(
            told=JSONObject(pk="pk", sentence="sentence", artifact="facts__artifact")
        )
    ),
)


@dataclass(frozen=True)
class LiveStatus:
    """The watcher's current knowledge of an environment."""

    why_not: str
    """The reason why the live state is unknown. Empty if it is known."""
    astray: Sequence[Mapping[str, Any]]
    """Findings about artifacts that are not running as approved: ``pk``, ``sentence`` and ``artifact``."""


def with_live_status(environments: "QuerySet[Environment]") -> "QuerySet[Environment]":
    """Add the annotation that ``get_live_status`` reads."""
    return environments.annotate(sight=_LIVE_STATUS)


def get_live_status(environment: Environment) -> LiveStatus | None:
    """Return the environment's live status, or None if its target cannot be watched."""
    target: Target | None = getattr(environment, "target", None)
    if target is None or not get_executor(target).binds_workloads:
        return None
    status = vars(environment)["sight"]
    newest = status["newest"] or {"is_known": False, "why_not": NOT_OBSERVED_YET_MESSAGE}
    reason = newest["why_not"] if not newest["is_known"] else ""
    return LiveStatus(
        reason or ("" if status["is_watched"] else NO_WATCHER_MESSAGE), status["astray"]
    )
