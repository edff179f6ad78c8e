"""Whether environments are seen to run what was approved; read along with them, without a further query."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, QuerySet, Subquery
from django.db.models.functions import JSONObject, Now

from catalog.models import Environment
from deployments.executors.registry import executor_of
from deployments.findings.present import ORDER
from deployments.models import Snapshot, Target, Watcher
from deployments.observation.present import NO_WATCHER, NOT_YET
from models_registry.models import Finding

_ASTRAY: Final = Finding.objects.unsettled().filter(
    environment=OuterRef("pk"), model=None, facts__has_key="artifact"
)
_SIGHT: Final = JSONObject(
    is_watched=Exists(Watcher.objects.filter(lease_until__gt=Now())),
    newest=Subquery(
        Snapshot.objects.filter(environment=OuterRef("pk")).values(
            told=JSONObject(is_known="is_known", why_not="why_not")
        )[:1]
    ),
    astray=ArraySubquery(
        _ASTRAY.order_by(ORDER, "-pk").values(
            told=JSONObject(pk="pk", sentence="sentence", artifact="facts__artifact")
        )
    ),
)


@dataclass(frozen=True)
class Sight:
    """What the watcher knows of an environment now."""

    why_not: str
    """Why nobody knows what runs; empty if somebody does."""
    astray: Sequence[Mapping[str, Any]]
    """Findings by which an artifact does not run as approved: ``pk``, ``sentence`` and ``artifact``."""


def with_sight(environments: "QuerySet[Environment]") -> "QuerySet[Environment]":
    """Let environments be read with what ``sight_of`` needs."""
    return environments.annotate(sight=_SIGHT)


def sight_of(environment: Environment) -> Sight | None:
    """Return what is seen there; None where the executor gives nobody anything to look at."""
    target: Target | None = getattr(environment, "target", None)
    if target is None or not executor_of(target).binds_workloads:
        return None
    seen = vars(environment)["sight"]
    newest = seen["newest"] or {"is_known": False, "why_not": NOT_YET}
    why_not = newest["why_not"] if not newest["is_known"] else ""
    return Sight(why_not or ("" if seen["is_watched"] else NO_WATCHER), seen["astray"])
