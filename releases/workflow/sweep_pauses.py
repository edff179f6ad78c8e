"""When a subscribed model's new versions can be requested, and which of them form a sweep."""

from datetime import datetime, timedelta
from typing import Final

from django.db.models import Exists, Max, Min, OuterRef, Q
from django.db.models.functions import Least
from django.utils import timezone

from catalog.models import UserKind
from models_registry.models import ModelVersion, Sync
from releases.models import ChangeRequest, ModelSubscription
from releases.state_history.reader import select_last_success
from releases.states import ACTIVE_STATES

_MAX_SWEEP_DURATION: Final = timedelta(days=1)
_MAX_IMPORT_WAIT: Final = timedelta(hours=1)
"""A version's import waits for its run, which never ends if the training process was killed."""


def must_wait(subscription: ModelSubscription) -> bool:
    return _is_being_imported(subscription) or _is_sweep_running(subscription)


def find_sweep_start(subscription: ModelSubscription) -> int:
    """Return the first number. A request for a new version is a choice among those that existed then."""
    versions = ModelVersion.objects.filter(
        model=subscription.model_id, number__gt=subscription.last_number
    )
    requests = ChangeRequest.objects.filter(release__artifact_versions__model_version__in=versions)
    requests = requests.exclude(requested_by__kind=UserKind.SYSTEM)
    choices = requests.filter(imported__isnull=True, requested_at__gte=OuterRef("taken_in_at"))
    is_imported = Q(artifact_version__releases__change_requests__imported__isnull=False)
    handled = versions.filter(Exists(choices) | is_imported).aggregate(last=Max("number"))
    return int(handled["last"] or subscription.last_number) + 1


def _is_being_imported(subscription: ModelSubscription) -> bool:
    """Until its first import is approved, the deployed model and its signature are unknown."""
    imports = ChangeRequest.objects.filter(
        project__model_registries__models=subscription.model_id,
        imported__isnull=False,
        state__in=ACTIVE_STATES,
    )
    return imports.exclude(Exists(select_last_success(OuterRef("environment")))).exists()


def _is_sweep_running(subscription: ModelSubscription) -> bool:
    """Only a sync that ended after the pause shows that no other version was registered during it."""
    if subscription.pause_seconds is None:
        return False
    now = timezone.now()
    versions = ModelVersion.objects.filter(
        model=subscription.model_id, number__gt=subscription.last_number, gone_at=None
    )
    times = versions.aggregate(
        first=Min("taken_in_at", filter=Q(artifact_version__isnull=False)),
        last=Max(Least("registered_at", "taken_in_at")),
        unfinished=Max("taken_in_at", filter=Q(artifact_version=None)),
    )
    if times["first"] is None or times["first"] < now - _MAX_SWEEP_DURATION:
        return False
    if times["unfinished"] and times["unfinished"] > now - _MAX_IMPORT_WAIT:
        return True
    pause_ends_at = times["last"] + timedelta(seconds=subscription.pause_seconds)
    syncs = Sync.objects.filter(registry__models=subscription.model_id)
    if syncs.filter(succeeded_at__gte=pause_ends_at).exists():
        return False
    _bring_sync_forward(syncs.get().pk, pause_ends_at)
    return True


def _bring_sync_forward(registry_id: int, at: datetime) -> None:
    """A failing registry keeps its backoff."""
    late = Sync.objects.filter(pk=registry_id, due_at__gt=at, failures=0, lease_until=None)
    late.update(due_at=at)
