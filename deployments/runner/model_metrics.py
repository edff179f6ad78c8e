"""Read the metrics of model versions from MLflow again, so that later evaluations arrive."""

import time
from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db.models import Exists, F, OuterRef, Q, Subquery
from django.utils import timezone

from catalog.models import Environment
from common.cache_lock import try_lock
from deployments.actions.record_model_metrics import mark_metrics_due, record_model_metrics
from deployments.findings.model_metrics import find_current_deployments
from deployments.runner.model_checks import find_deployed_versions
from deployments.runner.prompt_evaluations import import_prompt_evaluations
from models_registry.clients.base import RegistryError, VersionLocation
from models_registry.clients.connection import connect
from models_registry.models import ModelVersion, Registry
from models_registry.models.version import ModelVersionQuerySet
from models_registry.sync.digests import read_mlmodel
from models_registry.sync.metric_updates import NEWEST_VERSIONS
from models_registry.sync.queue import enqueue_metric_refresh
from models_registry.sync.snapshot import fetch_measurements, find_logged_model_id
from releases.model_review.comparison.champion import load_champions
from releases.models import ChangeRequest
from releases.states import OPEN_STATES

NEW_VERSION_AGE: Final = timedelta(minutes=15)
"""A version is polled for this long after its registration, because evaluation often follows it."""
SWEEP_AGE: Final = timedelta(days=1)
_MAX_SWEEP_VERSIONS: Final = 100
_BATCH_SECONDS: Final = 20
_LOCK_SECONDS: Final = 60


def enqueue_metric_refreshes() -> None:
    """Queue the versions in open requests, their champions, new versions and unread deployed ones.

    A read of any version of a prompt covers all of them, so the last one is always queued.
    """
    now, versions = timezone.now(), ModelVersion.objects.with_scores()
    projects = Registry.objects.read().values("project")
    environments = list(Environment.objects.in_use().filter(project__in=projects))
    deployed = list(find_deployed_versions(environments))
    requests = ChangeRequest.objects.filter(state__in=OPEN_STATES, project__in=projects)
    requested = list(requests.values_list("release__items__artifact_version", flat=True))
    recent = versions.filter(registered_at__gt=now - NEW_VERSION_AGE).order_by("-registered_at")
    newest = list(recent.values_list("pk", flat=True)[:NEWEST_VERSIONS])
    of_model = requests.filter(release__artifact_versions__artifact=OuterRef("model__artifact"))
    prompts = ModelVersion.objects.prompts().filter(model__registry__project__in=projects)
    last_prompts = prompts.order_by("model_id", "-number")
    is_unread = Q(metrics_read_at=None) | Q(plots_checked_at=None, plots_due_at=None)
    is_watched = (
        Q(artifact_version__in=requested)
        | Q(is_unread | Exists(of_model), artifact_version__in=deployed)
        | Q(pk__in=last_prompts.distinct("model_id").values("pk"))
        | Q(pk__in=[*newest, *_find_open_sweeps(versions)])
    )
    is_stale = (
        Q(metrics_checked_at=None)
        | Q(metrics_checked_at__lte=now - timedelta(seconds=settings.MODELS_SYNC_SECONDS))
        | Exists(of_model.filter(requested_at__gt=OuterRef("metrics_checked_at")))
    )
    waiting = versions.filter(metrics_due_at__isnull=False)
    for registry_id in set(waiting.values_list("model__registry", flat=True)):
        enqueue_metric_refresh(registry_id)
    mark_metrics_due(versions.filter(is_watched, is_stale, metrics_due_at=None))


def _find_open_sweeps(versions: ModelVersionQuerySet) -> list[int]:
    """A later score can change which version of a sweep is requested."""
    members = versions.filter(
        model__subscription__reconsider_at__isnull=False,
        candidate__sweep=F("model__subscription__first_number"),
        candidate__created_at__gt=timezone.now() - SWEEP_AGE,
    )
    return list(members.order_by("-pk").values_list("pk", flat=True)[:_MAX_SWEEP_VERSIONS])


def refresh_due_metrics(registry_id: int) -> None:
    """Read the marked versions for a short time, latest request first. The cache lock is advisory."""
    rows = ModelVersion.objects.with_scores().select_related(
        "model__artifact", "model__registry__project"
    )
    due = rows.filter(model__registry=registry_id, metrics_due_at__isnull=False)
    ends_at = time.monotonic() + _BATCH_SECONDS
    with try_lock(f"deployments.reading_metrics.{registry_id}", _LOCK_SECONDS) as is_locked:
        if not is_locked:
            return
        while time.monotonic() < ends_at and (version := due.order_by("-metrics_due_at").first()):
            _refresh(version)
    if due.exists():
        enqueue_metric_refresh(registry_id)


def refresh_before_deployment(number: int, versions: Sequence[ModelVersion]) -> None:
    """Read once more after the request was queued. Does not wait again for a registry that just failed."""
    if not versions:
        return
    queued_at = ChangeRequest.objects.filter(pk=number).values("state_since")
    rows = ModelVersion.objects.with_scores().filter(
        Q(metrics_checked_at=None) | Q(metrics_checked_at__lt=Subquery(queued_at)),
        pk__in=[row.pk for row in versions],
        check_error="",
    )
    for version in rows.select_related("model__artifact", "model__registry__project"):
        _refresh(version)


def _refresh(version: ModelVersion) -> None:
    if version.model.is_prompt:
        import_prompt_evaluations(version.model)
        return
    if version.metrics_read_at is None:
        # Whether it would have passed also depends on the champion that it was compared with.
        champions = [
            champion.version.pk
            for row in find_current_deployments(version)
            for champion in load_champions(
                [row.environment_id], [version.model.artifact_id], before=row.pk
            ).values()
        ]
        rows = ModelVersion.objects.refreshable().filter(artifact_version__in=champions)
        for champion in rows.filter(metrics_read_at=None).exclude(pk=version.pk):
            _read(champion)
    _read(version)


def _read(version: ModelVersion) -> None:
    started_at = timezone.now()
    try:
        client = connect(version.model.registry)
        if (
            version.metrics_read_at is None and not version.mlflow_model_id
        ):  # 0.4.0 did not follow copies
            location = VersionLocation(version.model.name, version.number, version.download_uri)
            version.mlflow_model_id = find_logged_model_id(
                location.uri, read_mlmodel(client, location)
            )
        found = fetch_measurements(client, version)
    except RegistryError as error:
        record_model_metrics(version, None, started_at=started_at, error=error)
    else:
        record_model_metrics(version, found, started_at=started_at)
