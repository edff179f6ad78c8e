"""Request each new version of a model automatically. Gates and approvals apply as usual."""

from functools import partial

from django.db import transaction

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import DomainError, InvalidState
from catalog.models import ArtifactVersion, Project, User, get_system_user
from catalog.permissions import Permission, require_permission
from catalog.protection.review import require_second_approver, reviewed_action
from common.db.nesting import call_nested
from common.governance import Safeguard, governed
from models_registry.models import RegisteredModel
from releases.actions.release_version import release_version
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.audit_events import ReleaseEvent
from releases.models.model_subscription import ModelSubscription, get_releasable_versions


@reviewed_action("set_model_subscription")
def set_model_subscription(model: RegisteredModel, *, is_active: bool, by: User) -> None:
    """Turn automatic requests on, starting with the newest version, or off.

    Raises:
        NotPermitted: without ``manage_project``.
        ApprovalRequired: the registry's users could then open requests in a protected environment.
    """
    project = lock_row(model.registry.project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    subscription, is_new = ModelSubscription.objects.get_or_create(model=model)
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
    subscription.save()
    record(
        ReleaseEvent.MODEL_SUBSCRIPTION_CHANGED,
        subject=model,
        by=by,
        setting="on" if is_active else "off",
    )


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def request_next_version(subscription_id: int) -> None:
    """Request the oldest version that is waiting, or record why not."""
    subscription = ModelSubscription.objects.get(pk=subscription_id)
    project = lock_row(subscription.model.registry.project)
    subscription = lock_row(subscription)
    waiting = get_releasable_versions().filter(
        model=subscription.model_id, number__gt=subscription.last_number
    )
    version = waiting.order_by("number").first()
    if not (subscription.is_active and version and version.artifact_version):
        return
    subscription.last_number, subscription.skip_reason = version.number, ""
    try:
        with transaction.atomic():
            _open_request(project, version.artifact_version)
    except DomainError as error:
        subscription.skip_reason = error.message
        record(
            ReleaseEvent.MODEL_REQUEST_SKIPPED,
            subject=version,
            by=get_system_user(),
            why=error.message,
        )
    subscription.save()


def _open_request(project: Project, version: ArtifactVersion) -> None:
    environments = list(project.environments.in_use().order_by("position"))
    if not environments:
        raise InvalidState("The project has no environment.")
    first = lock_row(environments[0])
    release = call_nested(partial(release_version, version, by=get_system_user()))
    reason = f"Version {version.version} was registered in the model registry."
    open_automatic_request(release, first, RequestCause(), reason=reason)
