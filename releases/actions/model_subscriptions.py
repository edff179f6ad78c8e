"""Request the new versions of a model automatically. Gates and approvals apply as usual."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import DomainError, InvalidInput
from catalog.models import User
from catalog.permissions import Permission, require_permission
from catalog.protection.review import require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from models_registry.models import ModelVersion, RegisteredModel
from releases.actions.request_best_version import request_best_version
from releases.actions.request_model_version import list_automatic_path, request_model_version
from releases.audit_events import ReleaseEvent
from releases.models.model_subscription import (
    MAX_PAUSE_SECONDS,
    ModelSubscription,
    get_releasable_versions,
)
from releases.workflow.skipped_models import skip_version
from releases.workflow.sweep_pauses import find_sweep_start, must_wait


@reviewed_action("set_model_subscription")
def set_model_subscription(
    model: RegisteredModel, *, is_active: bool, pause_seconds: int | None = None, by: User
) -> None:
    """Turn automatic requests on, starting with the newest version, or off.

    Args:
        pause_seconds: after this time without a new version, only the best is requested. If None,
            every version is.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: the pause is out of range.
        ApprovalRequired: the registry's users could then open requests in a protected environment.
    """
    project = lock_row(model.registry.project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    subscription, is_new = ModelSubscription.objects.get_or_create(model=model)
    _set_pause(subscription, pause_seconds, by=by)
    if subscription.is_active == is_active and not is_new:
        return
    if is_active and (protected := list(project.environments.protected())):
        require_second_approver(
            summary=f"Request new versions of {model.artifact.name} automatically",
            before={"automatic requests": False},
            after={"automatic requests": True},
            permission=Permission.MANAGE_PROJECT,
            project=project,
            environments=protected,
        )
    newest = get_releasable_versions().filter(model=model).order_by("number").last()
    subscription.last_number = newest.number - 1 if newest else 0
    subscription.is_active, subscription.skip_reason = is_active, ""
    subscription.reconsider_at = None
    if is_active and newest and pause_seconds:  # it is a sweep of one, which has ended
        subscription.first_number = subscription.last_number = newest.number
        subscription.reconsider_at = timezone.now()
    subscription.save()
    record(
        ReleaseEvent.MODEL_SUBSCRIPTION_CHANGED,
        subject=model,
        by=by,
        setting="on" if is_active else "off",
    )


def _set_pause(subscription: ModelSubscription, seconds: int | None, *, by: User) -> None:
    if seconds is not None and not 1 <= seconds <= MAX_PAUSE_SECONDS:
        raise InvalidInput.for_field(
            "pause_seconds", f"The pause must be from 1 to {MAX_PAUSE_SECONDS:,} seconds."
        )
    if seconds == subscription.pause_seconds:
        return
    subscription.pause_seconds = seconds
    subscription.save()
    rule = f"the best version after a pause of {seconds} seconds" if seconds else "every version"
    record(ReleaseEvent.MODEL_PAUSE_CHANGED, subject=subscription.model, by=by, rule=rule)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def request_next_version(subscription_id: int) -> None:
    """Request the oldest waiting version or, with a pause, the best of a sweep. Otherwise record why not."""
    subscription = ModelSubscription.objects.get(pk=subscription_id)
    if must_wait(subscription):
        return
    lock_row(subscription.model.registry.project)
    subscription = lock_row(subscription)
    if not subscription.is_active:
        return
    waiting = get_releasable_versions().filter(
        model=subscription.model_id, number__gt=subscription.last_number
    )
    if subscription.pause_seconds is None:
        subscription.reconsider_at = None
        if version := waiting.order_by("number").first():
            _request_version(subscription, version)
    elif newest := waiting.order_by("number").last():
        subscription.first_number = find_sweep_start(subscription)
        subscription.last_number = newest.number
        request_best_version(subscription)
    elif subscription.reconsider_at:
        request_best_version(subscription)
    subscription.save()


def _request_version(subscription: ModelSubscription, version: ModelVersion) -> None:
    subscription.last_number, subscription.skip_reason = version.number, ""
    path = list_automatic_path(subscription.model.registry.project)
    path[:1] = map(lock_row, path[:1])
    reason = f"Version {version.number} was registered in the model registry."
    try:
        request_model_version(version, path, reason=reason)
    except DomainError as error:
        subscription.skip_reason = error.message
        skip_version(version, error)
