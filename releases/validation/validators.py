"""Who may validate a model, and who may close a condition."""

from collections.abc import Sequence
from datetime import datetime

from django.utils import timezone

from catalog.access.delegations import load_delegations
from catalog.errors import NotPermitted
from catalog.models import ArtifactVersion, Environment, EnvironmentUserObjectPermission, User
from catalog.permissions import Permission, check_not_archived_or_retired, require_permission
from models_registry.inventory.models import InventoryModel
from releases.approvals.duties.involvement import (
    ChangeInvolvement,
    admit_authors_if_needed,
    find_model_authors,
    get_recorded_involvement,
)
from releases.errors import SelfApproval
from releases.models import Condition


def require_validator(
    record: InventoryModel, user: User, version: ArtifactVersion | None = None
) -> None:
    """Require an approver in the project: the assigned validator or their delegate, if there is one.

    Args:
        version: the only version whose trainers are excluded; by default those of all versions are.

    Raises:
        NotPermitted: the user is not a validator of this model.
        SelfApproval: the user is not independent of the model's owner and trainers.
    """
    require_permission(Permission.VIEW_PROJECT, user, record.project)
    check_not_archived_or_retired(record.project)
    if not user.is_person:
        raise NotPermitted("Service accounts cannot act as validators.")
    # Whoever edits the record assigns the validator, so the assignment alone grants nothing.
    if not _is_approver(record, user):
        raise NotPermitted(
            "A validator needs a role that can approve changes in the project. Ask a project "
            "administrator for one."
        )
    now, delegations = timezone.now(), load_delegations(record.project_id)
    if record.validator_id not in {None, user.pk, *delegations.principals_of(user.pk, now)}:
        raise NotPermitted(
            f"Only the assigned validator of {record} or their delegate can do this. Ask them, or "
            "have another validator assigned in the model inventory."
        )
    authors = find_model_authors([version] if version else _get_versions(record))
    involvement = ChangeInvolvement(authors, delegations)
    involvement = involvement.including(record.owner_ids, f"own {record}")
    if reason := _describe_dependence(involvement, user.pk, now):
        raise SelfApproval(
            f"A validator must be independent of the model, but you {reason}. Ask another validator."
        )


def _describe_dependence(involvement: ChangeInvolvement, user_id: int, at: datetime) -> str:
    """Complete the phrase "you …" if the user owns or trained the model, or acts for one who does."""
    if user_id in involvement.direct:
        return involvement.direct[user_id]
    return "are a delegate of its owner or trainer" if involvement.reason(user_id, at) else ""


def require_may_close(condition: Condition, user: User) -> None:
    """Require an independent validator or approver. An owner can close only a condition they set.

    Raises:
        NotPermitted: the user is not a validator of the model, or cannot approve in the environment.
        SelfApproval: the user is involved in the model or change, or is responsible for the work.
    """
    if (request := condition.change_request) is not None:
        require_permission(Permission.APPROVE_CHANGE, user, request.environment)
        if not user.is_person:
            raise NotPermitted("Service accounts cannot close conditions.")
        involvement = get_recorded_involvement(request)
        admit_authors_if_needed(involvement, request, Permission.APPROVE_CHANGE).require_uninvolved(
            user, "You cannot close a condition on your own change"
        )
    elif condition.validation is not None:
        validation = condition.validation
        model = condition.inventory_model or validation.inventory_model
        require_validator(model, user, validation.artifact_version)
    acting_for = load_delegations(condition.project_id).principals_of(user.pk, timezone.now())
    if user.pk != condition.set_by_id and condition.owner_id in {user.pk, *acting_for}:
        raise SelfApproval(
            "The owner of a condition and their delegate cannot close it. Ask the user who set it "
            "to close it."
        )


def _is_approver(record: InventoryModel, user: User) -> bool:
    environments = Environment.objects.in_use().filter(project=record.project_id)
    grants = EnvironmentUserObjectPermission.objects.with_permission(
        Permission.APPROVE_CHANGE.codename
    )
    return grants.filter(user=user, content_object__in=environments).exists()


def _get_versions(record: InventoryModel) -> Sequence[ArtifactVersion]:
    if record.artifact_id is None:
        return []
    versions = ArtifactVersion.objects.filter(artifact=record.artifact_id)
    return list(versions.select_related("artifact"))
